-- Locks the stock of an order's items in SKU order, so that two orders never deadlock.
CREATE OR REPLACE FUNCTION payments.lock_stock(p_merchant text, p_order_id text)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_owner text;
BEGIN
    SELECT CASE WHEN o.listed THEN o.merchant ELSE '' END INTO STRICT v_owner
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    PERFORM 1
       FROM payments.inventory AS n
      WHERE n.merchant = v_owner
        AND n.sku IN (SELECT i.sku FROM payments.order_items AS i WHERE i.merchant = p_merchant AND i.order_id = p_order_id)
      ORDER BY n.sku
        FOR NO KEY UPDATE;
    RETURN v_owner;
END;
$function$;

COMMENT ON FUNCTION payments.lock_stock(text, text) IS
'Internal: locks the stock of an order''s items until the transaction ends. Returns its owner, as in payments.inventory.merchant.';
