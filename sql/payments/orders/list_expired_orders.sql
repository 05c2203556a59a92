-- Lists the orders that have expired or whose stock reservation has run out, for expire_order. An order with an open
-- charge is not listed, because it is updated when that charge has a result. This function takes no lock.
CREATE OR REPLACE FUNCTION payments.list_expired_orders(p_batch int DEFAULT 100, p_node text DEFAULT '')
RETURNS TABLE (merchant text, order_id text)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, extra_warnings = off
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY EXECUTE format('SELECT o.merchant, o.order_id FROM %s AS o WHERE o.due_at <= $1 ORDER BY o.due_at LIMIT $2',
                                payments.build_node_source(p_table => 'payments.orders', p_node => p_node)) USING v_now, p_batch;
END;
$function$;

COMMENT ON FUNCTION payments.list_expired_orders(int, text) IS
'Names at most p_batch orders for expire_order. p_node is from list_nodes.';
