-- Reports whether a refund that has just succeeded and a repayment outside the provider may have paid the same debt.
-- No provider knows of a repayment, so nothing but a case can reveal that. A refund may repeat a repayment that has its amount,
-- or one that was recorded after it was first requested, unless that completed another refund. A repayment that completes no
-- refund may repeat one of its amount, which may have succeeded between the transfer and its record.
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
BEGIN
    IF p_refund.status <> 'succeeded' THEN
        RETURN false;
    END IF;
    SELECT min(m.created_at) INTO v_requested_at
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id
       AND coalesce(m.retry_of, m.movement_id) = coalesce(p_refund.retry_of, p_refund.movement_id);
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND m.of_id = p_refund.of_id
        AND (m.kind = 'refund' AND m.status = 'succeeded' AND CASE
                 WHEN p_refund.origin = 'manual' THEN m.origin <> 'manual' AND m.amount = p_refund.amount AND p_refund.retry_of IS NULL
                 ELSE m.origin = 'manual' AND (m.amount = p_refund.amount OR m.retry_of IS NULL AND m.created_at >= v_requested_at) END) IS TRUE;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_repeat_repayment(payments.movements) IS
'Internal: whether p_refund and a recorded repayment may have repaid the buyer twice. p_refund may itself be the repayment.';
