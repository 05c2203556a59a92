-- Claims one order from the look-up queue. The claim moves the order's due_at into the future, so that other servers
-- skip the order.
CREATE OR REPLACE FUNCTION payments.claim_order_lookup(p_node text DEFAULT '')
RETURNS TABLE (merchant text, order_id text)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_now timestamptz := clock_timestamp();
    v_row payments.order_lookups;
BEGIN
    FOR v_row IN EXECUTE format('SELECT * FROM %s AS l WHERE l.due_at <= $1 ORDER BY l.due_at LIMIT 100',
                                payments.build_node_source(p_table => 'payments.order_lookups', p_node => p_node)) USING v_now
    LOOP
        SELECT * INTO v_row FROM payments.order_lookups AS l
         WHERE l.merchant = v_row.merchant AND l.order_id = v_row.order_id AND l.due_at <= v_now
           FOR NO KEY UPDATE SKIP LOCKED;
        EXIT WHEN FOUND;
    END LOOP;
    IF v_row.order_id IS NULL THEN
        RETURN;
    END IF;
    v_row.due_at := v_now + least(interval '10 seconds' * pow(2, least(v_row.tries, 20)), '1 hour');
    RETURN QUERY
    UPDATE payments.order_lookups AS l SET tries = l.tries + 1, due_at = v_row.due_at
     WHERE l.merchant = v_row.merchant AND l.order_id = v_row.order_id
    RETURNING l.merchant, l.order_id;
END;
$function$;

COMMENT ON FUNCTION payments.claim_order_lookup(text) IS
'The order whose look-up has been due longest; no row if none is due. p_node is from list_nodes.';
