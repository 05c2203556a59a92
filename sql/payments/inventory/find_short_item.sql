-- Explains an out_of_stock outcome.
CREATE OR REPLACE FUNCTION payments.find_short_item(p_merchant text, p_order_id text)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN (SELECT jsonb_build_object('sku', i.sku, 'quantity', i.quantity, 'available', n.on_hand - n.reserved)
              FROM payments.order_items AS i
              JOIN payments.orders AS o ON o.merchant = i.merchant AND o.order_id = i.order_id
              LEFT JOIN payments.inventory AS n ON n.sku = i.sku AND n.merchant = CASE WHEN o.listed THEN o.merchant ELSE '' END
             WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.stock = 'free' AND coalesce(n.on_hand - n.reserved, 0) < i.quantity
             ORDER BY n.sku NULLS FIRST, i.sku
             LIMIT 1);
END;
$function$;

COMMENT ON FUNCTION payments.find_short_item(text, text) IS
'The first item of an order that cannot be reserved, or null. Its "available" is null for an unknown SKU.';
