-- Reports whether this node stores a merchant's rows. A Citus worker can detect only the commits that it has lost
-- itself, so it may decide about a payment only if it stores that merchant.
CREATE OR REPLACE FUNCTION payments.is_local(p_merchant text)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_shard bigint;
    v_group int;
BEGIN
    IF payments.get_node_role() <> 'single' THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        v_group := (SELECT g.groupid FROM pg_dist_local_group AS g);
        v_shard := get_shard_id_for_distribution_column('payments.orders', p_merchant);
        RETURN EXISTS (SELECT 1 FROM pg_dist_placement AS p WHERE p.shardid = v_shard AND p.groupid = v_group);
    END IF;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.is_local IS
'Internal: whether this node stores the merchant.';
