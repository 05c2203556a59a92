-- Runs before the tables and functions are created, in the same transaction. It refuses to install into a schema that
-- is not payonce's. It also records which objects already exist, so that install.sql can keep their grants.
DO $do$
DECLARE
    v_schema    record;
    v_installed int;
BEGIN
    -- Only one install may run at a time. This is the advisory lock that the migration tool tern
    -- takes.
    PERFORM pg_catalog.pg_advisory_xact_lock(9628173550095224);
    IF pg_catalog.to_regclass('pg_catalog.pg_dist_object') IS NOT NULL THEN
        SET LOCAL citus.enable_unsafe_triggers = on;
        -- If no payonce object is distributed yet, the Citus workers do not need this DDL, so turn propagation off.
        -- With propagation on, Citus would copy the existing roles to the workers in this transaction, and only a
        -- superuser may do that.
        IF NOT EXISTS (SELECT FROM pg_catalog.pg_dist_object AS d JOIN pg_catalog.pg_namespace AS n ON n.oid = d.objid
                        WHERE d.classid = n.tableoid AND n.nspname = ANY (ARRAY[{{schemas}}])) THEN
            SET LOCAL citus.enable_ddl_propagation = off;
        END IF;
    END IF;
    FOR v_schema IN
        SELECT n.nspname AS name
          FROM pg_catalog.pg_namespace AS n
         WHERE n.nspname = ANY (ARRAY[{{schemas}}])
           AND NOT EXISTS (
               SELECT FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_attribute AS a ON a.attrelid = c.oid
                WHERE c.relnamespace = n.oid AND a.attname = 'fence'
                  AND CASE n.nspname WHEN 'guard' THEN c.relname = 'idempotency_keys'
                      ELSE c.relname IN ('charges', 'movements') END)
           AND (EXISTS (SELECT FROM pg_catalog.pg_class AS c WHERE c.relnamespace = n.oid)
                OR EXISTS (SELECT FROM pg_catalog.pg_proc AS p WHERE p.pronamespace = n.oid)
                OR EXISTS (SELECT FROM pg_catalog.pg_type AS t WHERE t.typnamespace = n.oid))
    LOOP
        RAISE EXCEPTION 'schema % has objects, and none of payonce: it is somebody else''s, and nothing was changed', v_schema.name
            USING ERRCODE = 'duplicate_schema',
                  HINT = 'Give payonce a database of its own, or install the guard alone under another name: '
                         'payonce sql --schema payonce_guard';
    END LOOP;
    IF pg_catalog.to_regprocedure('guard.version()') IS NOT NULL THEN
        EXECUTE 'SELECT guard.version()' INTO v_installed;
        IF v_installed > {{guard_version}} THEN
            RAISE EXCEPTION 'guard version % is installed, and cannot be replaced by the older version {{guard_version}}', v_installed
                USING ERRCODE = 'object_not_in_prerequisite_state';
        END IF;
    END IF;
    PERFORM pg_catalog.set_config('payonce.had_version', coalesce(v_installed, {{guard_version}})::text, true);
    PERFORM pg_catalog.set_config('payonce.had', coalesce((
        SELECT pg_catalog.array_agg(o.oid)::text
          FROM (SELECT n.oid, n.oid FROM pg_catalog.pg_namespace AS n
                UNION ALL
                SELECT p.oid, p.pronamespace FROM pg_catalog.pg_proc AS p
                UNION ALL
                SELECT c.oid, c.relnamespace FROM pg_catalog.pg_class AS c) AS o (oid, namespace)
          JOIN pg_catalog.pg_namespace AS n ON n.oid = o.namespace
         WHERE n.nspname = ANY (ARRAY[{{schemas}}])), '{}'), true);
    -- Leave out the stubs that an old install may have left, which are not SECURITY DEFINER.
    PERFORM pg_catalog.set_config('payonce.had_grants', coalesce((
        SELECT pg_catalog.jsonb_agg(g)::text
          FROM (SELECT p.pronamespace, p.proname, e.grantee, e.is_grantable
                  FROM pg_catalog.pg_proc AS p
                  JOIN pg_catalog.pg_namespace AS n ON n.oid = p.pronamespace, pg_catalog.aclexplode(p.proacl) AS e
                 WHERE n.nspname = ANY (ARRAY[{{schemas}}]) AND (p.prosecdef OR p.prokind = 'p')) AS g), '[]'), true);
END;
$do$;
