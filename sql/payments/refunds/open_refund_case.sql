-- Opens a case about a refund attempt. The case is linked to the refunded charge.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.open_refund_case(p_refund payments.movements, p_kind text, p_code text DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    PERFORM payments.open_case(
        p_merchant => p_refund.merchant, p_kind => p_kind, p_order_id => p_refund.order_id, p_charge_id => p_refund.of_id,
        p_event_key => CASE WHEN p_kind = 'refund_failed' THEN payments.derive_case_key(p_attempt => p_refund, p_kind => p_kind)
                            ELSE p_refund.movement_id END,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'refund_id', coalesce(p_refund.retry_of, p_refund.movement_id), 'trade_no', p_refund.trade_no, 'amount', p_refund.amount,
            'failure_code', p_code)));
END;
$function$;

COMMENT ON FUNCTION payments.open_refund_case(payments.movements, text, text) IS
'Internal: opens a case about a refund, once per kind and attempt. refund_failed opens again if its earlier case is resolved.';
