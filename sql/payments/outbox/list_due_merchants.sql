-- Finds the merchants with events to deliver. It reads one index entry for each merchant that has
-- pending events, however long that merchant's backlog is.
CREATE OR REPLACE FUNCTION payments.list_due_merchants(p_node text DEFAULT '')
RETURNS text[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_sort = off
SET jit = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_found text[] := ARRAY[]::text[];
    v_name  text;
    v_due   timestamptz;
BEGIN
    -- Every event wakes this poll, and EXECUTE plans its query each time. So only the poll of a Citus worker, which has
    -- to name that worker's shards, uses EXECUTE.
    WHILE p_node = '' LOOP
        SELECT e.merchant, e.due_at INTO v_name, v_due
          FROM payments.outbox AS e
         WHERE e.delivered_at IS NULL AND e.withdrawn_at IS NULL AND e.merchant >= coalesce(v_name || chr(1), '')
         ORDER BY e.merchant, e.due_at
         LIMIT 1;
        IF NOT FOUND THEN
            RETURN v_found;
        ELSIF v_due <= v_now THEN
            v_found := v_found || v_name;
        END IF;
    END LOOP;
    EXECUTE format($query$
        WITH RECURSIVE pending (merchant, due_at) AS (
            SELECT NULL::text COLLATE "C", NULL::timestamptz
            UNION ALL
            SELECT n.* FROM pending AS p, LATERAL (
                SELECT e.merchant, e.due_at FROM %s AS e
                 WHERE e.delivered_at IS NULL AND e.withdrawn_at IS NULL AND e.merchant >= coalesce(p.merchant || chr(1), '')
                 ORDER BY e.merchant, e.due_at LIMIT 1) AS n)
        SELECT ARRAY(SELECT p.merchant FROM pending AS p WHERE p.due_at <= $1)
    $query$, payments.build_node_source(p_table => 'payments.outbox', p_node => p_node)) INTO v_found USING v_now;
    RETURN v_found;
END;
$function$;

COMMENT ON FUNCTION payments.list_due_merchants(text) IS
'The merchants for which claim_events may find something. p_node is from list_nodes.';
