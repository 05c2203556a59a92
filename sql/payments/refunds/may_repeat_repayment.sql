-- Reports whether the buyer may have been paid twice for the same thing: once by a refund, and once by a manual
-- repayment. A manual repayment is one that an operator made outside the provider and then recorded. The provider does
-- not know of it and cannot prevent the duplicate, so payonce must open a case. p_refund has just succeeded, and may
-- be either the refund or the repayment. A repayment replaces a failed refund if it was recorded as a retry of that
-- refund (retry_of).
--
-- If p_refund is a refund through the provider, it may duplicate:
--   - a repayment of the same amount;
--   - a repayment that was recorded after the refund was first requested, unless that repayment replaced a failed
--     refund.
--
-- If p_refund is a repayment, it may duplicate a refund of the same amount:
--   - If the repayment replaces no failed refund, any such refund counts, because it may have succeeded between the
--     operator's transfer and its recording.
--   - If the repayment replaces a failed refund, only a refund that is newer than the failed one counts.
--
-- An operator can also reverse a repayment, and retry it as a refund through the provider. That retry may duplicate
-- another refund that was in progress when the repayment was recorded.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.may_repeat_repayment(p_refund payments.movements)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_requested_at timestamptz;
    v_records      jsonb;
BEGIN
    IF p_refund.status <> 'succeeded' THEN
        RETURN false;
    END IF;
    SELECT min(m.created_at) INTO v_requested_at
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id
       AND coalesce(m.retry_of, m.movement_id) = coalesce(p_refund.retry_of, p_refund.movement_id);
    SELECT jsonb_object_agg(m.movement_id, m.created_at) INTO v_records
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND (m.origin = 'manual' AND m.retry_of IS NULL) IS TRUE;
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND m.of_id = p_refund.of_id
        AND (m.kind = 'refund' AND m.status = 'succeeded' AND CASE
                 WHEN p_refund.origin = 'manual' THEN m.origin <> 'manual' AND m.amount = p_refund.amount
                     AND (p_refund.retry_of IS NULL OR m.created_at >= v_requested_at)
                 -- An operator recorded a repayment while refund A was in progress. The repayment was then reversed,
                 -- and retried as refund B. A and B may have paid for the same thing, and p_refund can be either of
                 -- them.
                 WHEN (v_records ->> m.retry_of)::timestamptz BETWEEN v_requested_at AND p_refund.updated_at AND m.retry_of IS DISTINCT FROM p_refund.retry_of
                     OR (v_records ->> p_refund.retry_of)::timestamptz BETWEEN m.created_at AND m.updated_at AND m.origin <> 'manual' THEN true
                 ELSE m.origin = 'manual' AND (m.amount = p_refund.amount OR m.retry_of IS NULL AND m.created_at >= v_requested_at) END) IS TRUE;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_repeat_repayment(payments.movements) IS
'Internal: whether p_refund and a recorded repayment may have repaid the buyer twice. p_refund may itself be the repayment.';
