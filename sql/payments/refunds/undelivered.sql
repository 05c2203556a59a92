-- Puts a refund before a person whose money has left the merchant and cannot reach
-- the buyer: it waits at the provider until somebody says where to.
CREATE OR REPLACE FUNCTION payments.undelivered(p_refund payments.movements, p_code text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_refund.status = 'succeeded' THEN
        -- Told late: it has arrived since.
        RETURN;
    END IF;
    PERFORM payments.open_case(
        p_merchant => p_refund.merchant, p_kind => 'refund_undelivered', p_order_id => p_refund.order_id, p_charge_id => p_refund.of_id,
        p_event_key => p_refund.movement_id,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'refund_id', p_refund.movement_id, 'trade_no', p_refund.trade_no, 'amount', p_refund.amount, 'failure_code', p_code)));
END;
$function$;

COMMENT ON FUNCTION payments.undelivered(payments.movements, text) IS
'Internal: opens a case, once per refund, for one that waits at its provider because it cannot be given to the buyer.';
