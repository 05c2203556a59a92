-- Turns an order's reservation into a sale. Items whose reservation was released are taken from the available
-- stock. Returns false if that is insufficient.
-- Locks: the items' stock, in SKU order.
CREATE OR REPLACE FUNCTION payments.take_stock(p_merchant text, p_order_id text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_sku      text;
    v_quantity bigint;
    v_owner    text;
BEGIN
    IF NOT payments.reserve_stock(p_merchant => p_merchant, p_order_id => p_order_id) THEN
        RETURN false;
    END IF;
    FOR v_sku, v_quantity, v_owner IN
        SELECT i.sku, i.quantity, CASE WHEN o.listed THEN o.merchant ELSE '' END
          FROM payments.order_items AS i
          JOIN payments.orders AS o ON o.merchant = i.merchant AND o.order_id = i.order_id
         WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.stock = 'reserved'
         ORDER BY i.sku
    LOOP
        UPDATE payments.inventory AS n
           SET on_hand = n.on_hand - v_quantity, reserved = n.reserved - v_quantity, updated_at = v_now
         WHERE n.merchant = v_owner AND n.sku = v_sku;
        UPDATE payments.order_items AS i SET stock = 'taken' WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.sku = v_sku;
    END LOOP;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.take_stock(text, text) IS
'Internal: sells the items of an order, once; false if released stock is no longer available. The caller has locked the order.';
