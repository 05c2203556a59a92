-- Builds a FROM item that reads one worker's shards of a table directly. Background jobs poll through it, because a
-- distributed query costs far more, and fails when any worker is down.
CREATE OR REPLACE FUNCTION payments.build_node_source(p_table regclass, p_node text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
BEGIN
    IF p_node <> '' AND payments.get_node_role() <> 'single' THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        PERFORM payments.require_local(p_merchant => p_node);
        RETURN (SELECT '(' || string_agg('TABLE ' || shard_name(p_table, s.shardid), ' UNION ALL ') || ')'
                  FROM pg_dist_shard AS s JOIN pg_dist_placement AS p USING (shardid) JOIN pg_dist_local_group USING (groupid)
                 WHERE s.logicalrelid = p_table);
    END IF;
    RETURN p_table::text;
END;
$function$;

COMMENT ON FUNCTION payments.build_node_source IS
'Internal: a FROM item for reading the rows of p_table on the node p_node of list_nodes.';
