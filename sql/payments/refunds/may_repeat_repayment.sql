-- Reports whether a refund that has just succeeded and a repayment outside the provider may have paid the same debt. No
-- provider knows of such a repayment, so only a case can reveal this.
--
-- A refund may duplicate a repayment of the same amount. It may also duplicate a repayment that was recorded after the
-- refund was first requested, unless that repayment completed another refund.
--
-- A repayment that completes no refund may duplicate a refund of the same amount, which may have succeeded between the
-- transfer and its recording. A repayment that completes a failed refund may duplicate a later refund of the same
-- amount. The retry of a reversed repayment counts as that repayment.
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
                 -- One of the two refunds is the retry of a reversed repayment, and the other was in progress when that
                 -- repayment was recorded.
                 WHEN (v_records ->> m.retry_of)::timestamptz BETWEEN v_requested_at AND p_refund.updated_at AND m.retry_of IS DISTINCT FROM p_refund.retry_of
                     OR (v_records ->> p_refund.retry_of)::timestamptz BETWEEN m.created_at AND m.updated_at AND m.origin <> 'manual' THEN true
                 ELSE m.origin = 'manual' AND (m.amount = p_refund.amount OR m.retry_of IS NULL AND m.created_at >= v_requested_at) END) IS TRUE;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_repeat_repayment(payments.movements) IS
'Internal: whether p_refund and a recorded repayment may have repaid the buyer twice. p_refund may itself be the repayment.';
