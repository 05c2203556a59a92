-- Lists the orders with an account that the reconciler has to look at. It takes no lock, because claim_refusal checks
-- each order again.
CREATE OR REPLACE FUNCTION payments.list_due_refusals(
    p_providers text[],
    p_batch     int DEFAULT 100,
    p_node      text DEFAULT ''
)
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
    RETURN QUERY EXECUTE format($query$
        SELECT r.merchant, r.order_id FROM %s AS r
         WHERE r.due_at <= $1 AND r.provider = ANY ($2) ORDER BY r.due_at LIMIT $3
    $query$, payments.build_node_source(p_table => 'payments.returns', p_node => p_node))
    USING v_now, p_providers, p_batch;
END;
$function$;

COMMENT ON FUNCTION payments.list_due_refusals(text[], int, text) IS
'Names at most p_batch orders, paid at the given providers, for claim_refusal. p_node is from list_nodes.';
