-- Returns a routing value for each Citus worker that has shards. Citus routes a call by the hash of an argument. To
-- run another function on a given worker, pass that worker's value as the function's p_node argument.
--
-- To find a value, list_nodes tries generated names until one hashes into a shard of the worker. That can fail if each
-- of the worker's shards is reserved for a single merchant. The name of one of those merchants is then used instead.
CREATE OR REPLACE FUNCTION payments.list_nodes()
RETURNS text[]
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_group int;
    v_node  text;
    v_nodes text[] := ARRAY[]::text[];
    v_range int8multirange;
BEGIN
    IF payments.get_node_role() <> 'single' THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        FOR v_group, v_range IN
            SELECT p.groupid, range_agg(int8range(s.shardminvalue::bigint, s.shardmaxvalue::bigint, '[]'))
              FROM pg_dist_shard AS s JOIN pg_dist_placement AS p USING (shardid)
             WHERE s.logicalrelid = 'payments.orders'::regclass
             GROUP BY p.groupid
             ORDER BY p.groupid
        LOOP
            SELECT n.name INTO v_node FROM (SELECT format('group %s/%s', v_group, generate_series(1, 20000))) AS n (name)
             WHERE v_range @> hashtext(n.name)::bigint LIMIT 1;
            IF NOT FOUND THEN
                SELECT min(k.merchant) INTO v_node FROM payments.api_keys AS k WHERE k.key_hash > '' AND v_range @> hashtext(k.merchant)::bigint;
            END IF;
            v_nodes := v_nodes || v_node;
        END LOOP;
        RETURN array_remove(v_nodes, NULL);
    END IF;
    RETURN ARRAY[''];
END;
$function$;

COMMENT ON FUNCTION payments.list_nodes IS
'A value of p_node for each worker that has shards. On a single server it is the empty text, which means the whole database.';
