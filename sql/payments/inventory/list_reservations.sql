-- Finds the orders that have reserved units of a SKU.
--
-- order_items has no index by SKU, so the query starts from the charges and orders whose due_at is set. This misses
-- nothing: a reservation lasts only while a charge is unresolved or until the order's reserved_until, and in both
-- cases due_at is set.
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
AS $function$
BEGIN
    RETURN (SELECT coalesce(jsonb_agg(to_jsonb(r.*) ORDER BY r.created_at, r.order_id), '[]')
              FROM (SELECT o.order_id, o.merchant, i.quantity, o.created_at
                      FROM (SELECT m.merchant, m.order_id FROM payments.movements AS m WHERE m.due_at IS NOT NULL AND m.kind = 'charge'
                            UNION
                            SELECT k.merchant, k.order_id FROM payments.orders AS k WHERE k.due_at IS NOT NULL AND k.reserved_until IS NOT NULL) AS due
                      JOIN payments.order_items AS i ON i.merchant = due.merchant AND i.order_id = due.order_id
                      JOIN payments.orders AS o ON o.merchant = i.merchant AND o.order_id = i.order_id
                     WHERE i.sku = p_sku AND i.stock = 'reserved' AND CASE WHEN o.listed THEN o.merchant ELSE '' END = p_owner
                     ORDER BY o.created_at, o.order_id
                     LIMIT p_limit) AS r);
END;
$function$;

COMMENT ON FUNCTION payments.list_reservations(text, text, int) IS
'Returns the oldest p_limit orders that have reserved a SKU, as a JSON array. p_owner is as in list_stock.';
