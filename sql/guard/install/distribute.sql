-- See create_distributed_table and create_distributed_function in
-- https://docs.citusdata.com/en/stable/develop/api_udf.html
CREATE OR REPLACE FUNCTION guard.distribute(p_by text DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_table    CONSTANT text := 'guard.idempotency_keys';
    v_by       text;
    v_table    text;
    v_beside   boolean;
    v_function record;
BEGIN
    IF p_by NOT IN ('key', 'scope') THEN
        RAISE EXCEPTION 'p_by must be key or scope, or null for what it is' USING ERRCODE = 'IK014';
    END IF;
    IF to_regprocedure('create_distributed_function(regprocedure, text, text, boolean)') IS NULL THEN
        RAISE EXCEPTION 'Citus is not installed in database %: nothing is distributed', current_database()
            USING ERRCODE = 'IK013',
                  HINT = 'Install Citus 11 or newer on every node, set shared_preload_libraries = ''citus'', '
                         'restart, and run in this database, on every node: CREATE EXTENSION citus;';
    END IF;

    -- To distribute a table and then functions in one transaction, Citus must use one connection per worker.
    PERFORM set_config('citus.multi_shard_modify_mode', 'sequential', true);

    EXECUTE format('SELECT column_to_column_name(d.logicalrelid, d.partkey) FROM pg_dist_partition AS d'
                   ' WHERE d.logicalrelid = %L::regclass', c_table)
       INTO v_by;
    IF v_by <> p_by THEN
        RAISE EXCEPTION 'the keys are distributed by % already', v_by
            USING ERRCODE = 'IK014',
                  HINT = format('While nothing calls the guard, run SELECT undistribute_table(%L), then this again.', c_table);
    END IF;
    IF v_by IS NULL THEN
        v_by := coalesce(p_by, 'key');
        EXECUTE format('SELECT create_distributed_table(%L, %L, colocate_with => %L)', c_table, v_by, 'none');
    END IF;

    -- These tables are read and written together with a key, so their rows must be on its worker.
    FOREACH v_table IN ARRAY ARRAY['guard.renewals', 'guard.dropped_doubts'] LOOP
        EXECUTE format('SELECT t.colocationid = k.colocationid FROM pg_dist_partition AS t, pg_dist_partition AS k'
                       ' WHERE t.logicalrelid = %L::regclass AND k.logicalrelid = %L::regclass', v_table, c_table)
           INTO v_beside;
        CONTINUE WHEN v_beside;
        IF NOT v_beside THEN -- the keys were distributed anew
            EXECUTE format('SELECT undistribute_table(%L)', v_table);
        END IF;
        EXECUTE format('SELECT create_distributed_table(%L, %L, colocate_with => %L)', v_table, v_by, c_table);
    END LOOP;

    FOR v_function IN
        SELECT p.oid::regprocedure AS signature, coalesce('p_key' = ANY (p.proargnames), false) AS by_key
          FROM pg_proc AS p
         WHERE p.pronamespace = 'guard'::regnamespace
           AND p.prokind = 'f'
           AND ('p_key' = ANY (p.proargnames) OR p.provolatile = 'i')
           -- The operators' functions stay on the coordinator, where their log is.
           AND p.proname NOT LIKE 'operator\_%'
           -- open_request reads the continuity row, which is on the coordinator too.
           AND p.proname NOT IN ('open_request', 'open_request_with_note')
           -- These functions must run on the same node as the application's transaction, because they rely on that
           -- node's advisory locks and synchronous standby.
           AND p.proname NOT IN ('enter_request', 'store_request', 'record_claim')
         ORDER BY p.proname <> 'claim', p.proname -- claim is first: the others need its result type on the workers
    LOOP
        IF v_function.by_key THEN
            EXECUTE format('SELECT create_distributed_function(%L, %L, %L)', v_function.signature, 'p_' || v_by, c_table);
        ELSE
            EXECUTE format('SELECT create_distributed_function(%L)', v_function.signature);
        END IF;
    END LOOP;
    -- Citus creates the functions on the workers with the default EXECUTE privilege for PUBLIC, so revoke it
    -- again.
    REVOKE ALL ON ALL ROUTINES IN SCHEMA guard FROM PUBLIC;
END;
$function$;

COMMENT ON FUNCTION guard.distribute(text) IS
'Distributes the keys and the functions over a Citus cluster, so that a call runs on the worker that holds its key. Call it on
the coordinator; it is safe to repeat. p_by is key or scope. Null keeps the current choice, and means key the first time.
This is for the guard alone: payonce migrate --distribute distributes the payment service.
Raises IK013 if Citus 11 or newer is not installed, and IK014 if p_by is invalid or differs from the current choice.';
