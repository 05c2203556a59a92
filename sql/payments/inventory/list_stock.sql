-- Lists stock in SKU order.
CREATE OR REPLACE FUNCTION payments.list_stock(p_owner text, p_from text, p_limit int)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN (SELECT coalesce(jsonb_agg(to_jsonb(s.*)), '[]')
              FROM (SELECT n.sku, n.on_hand, n.reserved, n.on_hand - n.reserved AS available
                      FROM payments.inventory AS n
                     WHERE n.merchant = p_owner AND n.sku >= p_from
                     ORDER BY n.sku
                     LIMIT p_limit) AS s);
END;
$function$;

COMMENT ON FUNCTION payments.list_stock(text, text, int) IS
'Returns up to p_limit SKUs from p_from on, as a JSON array. p_owner is a listed merchant, or empty for the shared stock.';
