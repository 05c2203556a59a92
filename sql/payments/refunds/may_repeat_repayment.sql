-- Reports whether the buyer may have got the same money back twice: by a refund through the provider, and by a manual
-- repayment, which an operator made outside the provider. The provider cannot prevent this, so the caller opens a
-- case. p_refund may be either the refund or the repayment. Only successful ones are compared.
--
-- If p_refund is a refund through the provider, it may duplicate:
--   - a repayment of the same amount;
--   - a repayment of any amount that was recorded after p_refund was first requested, unless the operator recorded it
--     as the replacement of a failed or queued refund (retry_of is set).
--
-- If p_refund is a repayment, it may duplicate a refund of the same amount. Even a refund that succeeded before the
-- repayment was recorded counts, because the operator may have sent the money earlier still. But if the repayment
-- replaces a failed or queued refund, refunds older than the replaced one do not count.
--
-- The CASE below also covers a repayment that was reversed and then retried as a refund.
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
                 -- An operator recorded a repayment while refund A was in progress, so the repayment may duplicate A.
                 -- The repayment was then reversed and retried as refund B, so B may duplicate A as well. The test
                 -- before the OR applies if p_refund is A, and the test after it if p_refund is B.
                 WHEN (v_records ->> m.retry_of)::timestamptz BETWEEN v_requested_at AND p_refund.updated_at AND m.retry_of IS DISTINCT FROM p_refund.retry_of
                     OR (v_records ->> p_refund.retry_of)::timestamptz BETWEEN m.created_at AND m.updated_at AND m.origin <> 'manual' THEN true
                 ELSE m.origin = 'manual' AND (m.amount = p_refund.amount OR m.retry_of IS NULL AND m.created_at >= v_requested_at) END) IS TRUE;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_repeat_repayment(payments.movements) IS
'Internal: whether p_refund and a recorded repayment may have repaid the buyer twice. p_refund may itself be the repayment.';
