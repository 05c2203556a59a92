-- Runs a query on each Citus worker that has shards, or on all workers if p_all is true. Use it for tables that Citus
-- does not manage, such as the recovery tables, where each worker has its own copy. The workers commit separately: if
-- the query fails on one worker, the other workers keep their changes.
CREATE OR REPLACE FUNCTION payments.run_on_workers(p_query text, p_all boolean DEFAULT false)
RETURNS SETOF text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_row record;
BEGIN
    IF payments.get_node_role() = 'coordinator' THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        FOR v_row IN
            SELECT r.*
              FROM (SELECT array_agg(n.nodename), array_agg(n.nodeport), array_agg(p_query)
                      FROM pg_dist_node AS n
                     WHERE n.noderole = 'primary' AND n.isactive AND n.groupid <> 0 AND (p_all OR n.groupid IN (
                           SELECT p.groupid FROM pg_dist_shard AS s JOIN pg_dist_placement AS p USING (shardid)
                            WHERE s.logicalrelid = 'payments.orders'::regclass))) AS w (names, ports, queries),
                   master_run_on_worker(w.names, w.ports, w.queries, true) AS r
        LOOP
            IF NOT v_row.success THEN
                RAISE EXCEPTION 'worker %:%: %', v_row.node_name, v_row.node_port, v_row.result USING ERRCODE = '57P03';
            END IF;
            RETURN NEXT v_row.result;
        END LOOP;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.run_on_workers IS
'Internal: on a coordinator, the one value that p_query returns on each worker with shards, or with p_all on every worker. Elsewhere no rows.';
