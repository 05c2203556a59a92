-- Finds the item that caused an out_of_stock outcome, so that the response can name its SKU.
CREATE OR REPLACE FUNCTION payments.find_short_item(p_merchant text, p_order_id text)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_owner     text;
    v_skus      text[];
    v_items     jsonb;
    v_available jsonb;
BEGIN
    SELECT CASE WHEN o.listed THEN o.merchant ELSE '' END INTO v_owner
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    SELECT array_agg(i.sku), jsonb_object_agg(i.sku, i.quantity) INTO v_skus, v_items
      FROM payments.order_items AS i WHERE i.merchant = p_merchant AND i.order_id = p_order_id AND i.stock = 'free';
    SELECT jsonb_object_agg(n.sku, n.on_hand - n.reserved) INTO v_available
      FROM payments.inventory AS n WHERE n.merchant = v_owner AND n.sku = ANY (v_skus);
    RETURN (SELECT jsonb_build_object('sku', i.key, 'quantity', i.value, 'available', v_available -> i.key)
              FROM jsonb_each(v_items) AS i
             WHERE coalesce(v_available -> i.key, '0') < i.value
             ORDER BY v_available ? i.key, i.key COLLATE "C"
             LIMIT 1);
END;
$function$;

COMMENT ON FUNCTION payments.find_short_item(text, text) IS
'The first item of an order that cannot be reserved, or null. Its "available" is null for an unknown SKU.';
