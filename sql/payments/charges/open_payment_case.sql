-- Opens a case about a charge, with its provider, provider transaction ID and amount as details.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.open_payment_case(p_charge payments.movements, p_kind text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    PERFORM payments.open_case(
        p_merchant => p_charge.merchant, p_kind => p_kind, p_order_id => p_charge.order_id,
        p_charge_id => p_charge.movement_id, p_event_key => p_charge.movement_id,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'provider', p_charge.provider, 'trade_no', p_charge.trade_no, 'amount', p_charge.amount)));
    PERFORM payments.settle_payments(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id);
END;
$function$;

COMMENT ON FUNCTION payments.open_payment_case(payments.movements, text) IS
'Internal: opens a case about a payment, once per kind and charge.';
