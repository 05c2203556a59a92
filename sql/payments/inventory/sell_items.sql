-- Deducts the items of a paid order from the stock, once. Items whose reservation was released are taken from the
-- available stock. The payment remains valid even if the stock is gone, so a shortage opens a case.
--
-- Locks: the inventory row of each item. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.sell_items(p_merchant text, p_order_id text, p_charge_id text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF payments.reserve_stock(p_merchant => p_merchant, p_order_id => p_order_id) THEN
        PERFORM payments.release_stock(p_merchant => p_merchant, p_order_id => p_order_id, p_is_sold => true);
    ELSE
        PERFORM payments.open_case(p_merchant => p_merchant, p_kind => 'oversold', p_order_id => p_order_id, p_charge_id => p_charge_id,
                                   p_event_key => p_charge_id, p_detail => '{}');
        PERFORM payments.settle_payments(p_merchant => p_merchant, p_order_id => p_order_id);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.sell_items(text, text, text) IS
'Internal: takes the stock of a paid order, or opens the case oversold.';
