-- Opens a case about a refund attempt that may have repaid the buyer twice. The case is linked to the refunded charge.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.open_refund_case(p_refund payments.movements, p_kind text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_id        text := coalesce(p_refund.retry_of, p_refund.movement_id);
    v_announced boolean;
BEGIN
    -- A shop records one amount per refund_id, so it cannot see that two attempts of one refund have succeeded.
    SELECT count(*) < 2 INTO v_announced
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id
       AND (coalesce(m.retry_of, m.movement_id) = v_id AND m.status = 'succeeded') IS TRUE;
    PERFORM payments.open_case(
        p_merchant => p_refund.merchant, p_kind => p_kind, p_order_id => p_refund.order_id,
        p_charge_id => p_refund.of_id,
        p_event_key => p_refund.movement_id || CASE WHEN v_announced THEN '' ELSE '#repeated' END,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'refund_id', v_id, 'trade_no', p_refund.trade_no, 'amount', p_refund.amount, 'announced', v_announced,
            'manual', nullif(p_refund.origin = 'manual', false))));
END;
$function$;

COMMENT ON FUNCTION payments.open_refund_case(payments.movements, text) IS
'Internal: opens refunded_twice about a refund, once per attempt.';
