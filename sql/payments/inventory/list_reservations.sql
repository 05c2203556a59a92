-- Finds the orders that have reserved units of a SKU.
--
-- It reads only the start of the index order_items_reserved. The items without ordered_at are the oldest, and they tie,
-- so all of them are sorted. The index's collation keeps the queries of one order's items from using it.
--
-- Do not make p_owner the first parameter: Citus would then run the call on only one worker. Several merchants can
-- share one stock, and their orders are spread over all workers.
CREATE OR REPLACE FUNCTION payments.list_reservations(p_sku text, p_owner text, p_limit int)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
AS $function$
BEGIN
    RETURN (SELECT coalesce(jsonb_agg(to_jsonb(r.*) ORDER BY r.created_at, r.order_id), '[]')
              FROM (SELECT f.*
                      FROM (SELECT o.order_id, o.merchant, i.quantity, o.created_at
                              FROM payments.order_items AS i
                              JOIN LATERAL (SELECT k.order_id, k.merchant, k.listed, k.created_at
                                              FROM payments.orders AS k
                                             WHERE k.merchant = i.merchant AND k.order_id = i.order_id OFFSET 0) AS o
                                ON CASE WHEN o.listed THEN o.merchant ELSE '' END = p_owner
                             WHERE i.sku COLLATE "POSIX" = p_sku AND i.stock COLLATE "POSIX" = 'reserved'
                               AND p_owner IN ('', i.merchant)
                             ORDER BY i.ordered_at NULLS FIRST FETCH FIRST (p_limit) ROWS WITH TIES) AS f
                     ORDER BY f.created_at, f.order_id
                     LIMIT p_limit) AS r);
END;
$function$;

COMMENT ON FUNCTION payments.list_reservations(text, text, int) IS
'Returns up to p_limit orders that have reserved a SKU, oldest first, as a JSON array. p_owner is as in list_stock.';
