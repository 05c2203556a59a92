-- Runs after this version's functions are created, in the same transaction. It changes only the objects in its own
-- lists, which are generated from the source files.
DO $do$
DECLARE
    c_schemas  CONSTANT text[] := ARRAY[{{schemas}}];
    c_routines CONSTANT pg_catalog.regprocedure[] := {{routines}};
    -- The functions that only earlier releases have.
    c_retired  CONSTANT text[] := {{retired}};
    -- The tables, views and types.
    c_tables   CONSTANT text[] := {{tables}};
    c_had      CONSTANT pg_catalog.oid[] := pg_catalog.current_setting('payonce.had');
    -- The service's role, or null if this install grants nothing to a new role.
    c_app      CONSTANT pg_catalog.oid := (
        SELECT r.oid FROM pg_catalog.pg_roles AS r WHERE r.rolname = pg_catalog.current_setting('payonce.grantee'));
    v_object   record;
    v_role     pg_catalog.regrole;
BEGIN
    -- Drop the functions that this version no longer has, and the other signatures of those that it has.
    FOR v_object IN
        SELECT p.oid::pg_catalog.regprocedure AS name
          FROM pg_catalog.pg_proc AS p
          JOIN pg_catalog.pg_namespace AS n ON n.oid = p.pronamespace AND n.nspname = ANY (c_schemas)
         WHERE p.oid <> ALL (c_routines::oid[])
           AND p.prokind = 'f' AND p.proconfig @> ARRAY['search_path=pg_catalog, pg_temp']
           AND (n.nspname || '.' || p.proname = ANY (c_retired) OR (p.pronamespace, p.proname) IN (
               SELECT s.pronamespace, s.proname FROM pg_catalog.pg_proc AS s WHERE s.oid = ANY (c_routines::oid[])))
    LOOP
        EXECUTE pg_catalog.format('DROP FUNCTION %s', v_object.name);
    END LOOP;

    -- A new routine starts with EXECUTE for PUBLIC, and so does one from a dump without privileges.
    EXECUTE pg_catalog.format('REVOKE ALL ON ROUTINE %s FROM PUBLIC', pg_catalog.array_to_string(c_routines, ', '));
    -- "private" marks the objects that the service's role must not keep. grants.sql grants again what it needs.
    FOR v_object IN
        SELECT 'ROUTINE' AS kind, p.oid::pg_catalog.regprocedure::text AS name, p.oid, p.proowner AS owner,
               p.proacl AS acl, p.pronamespace <> 'guard'::pg_catalog.regnamespace
                   OR pg_catalog.obj_description(p.oid, 'pg_proc') LIKE 'Internal:%' AS private
          FROM pg_catalog.pg_proc AS p
         WHERE p.oid = ANY (c_routines::oid[])
        UNION ALL
        SELECT 'TABLE', t.name, c.oid, c.relowner, c.relacl, true
          FROM pg_catalog.unnest(c_tables) AS t (name)
          JOIN pg_catalog.pg_class AS c ON c.oid = pg_catalog.to_regclass(t.name) AND c.relkind <> 'c'
        UNION ALL
        SELECT 'SCHEMA', pg_catalog.quote_ident(n.nspname), n.oid, n.nspowner, n.nspacl, false
          FROM pg_catalog.pg_namespace AS n
         WHERE n.nspname = ANY (c_schemas)
    LOOP
        IF v_object.kind = 'TABLE' THEN
            EXECUTE pg_catalog.format('REVOKE ALL ON TABLE %s FROM PUBLIC', v_object.name);
        END IF;
        -- Any grant on a new object comes from ALTER DEFAULT PRIVILEGES, and is revoked.
        FOR v_role IN
            SELECT DISTINCT e.grantee
              FROM pg_catalog.aclexplode(v_object.acl) AS e
             WHERE e.grantee NOT IN (0, v_object.owner)
               AND (v_object.oid <> ALL (c_had) OR v_object.private AND e.grantee = c_app)
        LOOP
            EXECUTE pg_catalog.format('REVOKE ALL ON %s %s FROM %s', v_object.kind, v_object.name, v_role);
        END LOOP;
    END LOOP;

    -- A routine whose signature has changed inherits the grants of its predecessor.
    FOR v_object IN
        SELECT p.oid::pg_catalog.regprocedure AS name, g.grantee::pg_catalog.regrole, g.is_grantable
          FROM pg_catalog.jsonb_to_recordset(pg_catalog.current_setting('payonce.had_grants')::jsonb)
               AS g (pronamespace oid, proname name, grantee oid, is_grantable boolean)
          JOIN pg_catalog.pg_proc AS p USING (pronamespace, proname)
         WHERE p.oid = ANY (c_routines::oid[]) AND p.oid <> ALL (c_had) AND g.grantee NOT IN (0, p.proowner)
           AND (g.grantee IS DISTINCT FROM c_app OR p.pronamespace = 'guard'::pg_catalog.regnamespace)
    LOOP
        EXECUTE pg_catalog.format('GRANT EXECUTE ON ROUTINE %s TO %s %s', v_object.name, v_object.grantee,
                                  CASE WHEN v_object.is_grantable THEN 'WITH GRANT OPTION' END);
    END LOOP;

    FOR v_object IN
        SELECT t.name
          FROM pg_catalog.unnest(c_tables) AS t (name)
          JOIN pg_catalog.pg_type AS y ON y.oid = pg_catalog.to_regtype(t.name)
         WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_class AS c WHERE c.oid = y.typrelid AND c.relkind <> 'c')
    LOOP
        EXECUTE pg_catalog.format('REVOKE USAGE ON TYPE %s FROM PUBLIC', v_object.name);
        IF c_app IS NOT NULL THEN
            EXECUTE pg_catalog.format('GRANT USAGE ON TYPE %s TO %s', v_object.name, c_app::pg_catalog.regrole);
        END IF;
    END LOOP;
END;
$do$;

-- If the continuity row is new, record the identity of this PostgreSQL server in it. A restore is then detected even if
-- its backup was taken right after the install.
DO $do$
BEGIN
    IF EXISTS (SELECT FROM guard.continuity AS c WHERE c.xmin = c.stamp AND c.started_at IS NULL) THEN
        PERFORM guard.detect_loss();
    END IF;
END;
$do$;

-- Build the missing indexes now only if the table is small and idle, because the build blocks claims.
-- Otherwise `payonce migrate` or an operator builds them afterwards.
DO $do$
DECLARE
    c_timeout   CONSTANT text := pg_catalog.current_setting('lock_timeout');
    c_is_new    CONSTANT boolean := 'guard.idempotency_keys'::pg_catalog.regclass::oid
        <> ALL (pg_catalog.current_setting('payonce.had')::oid[]);
    v_statement text;
BEGIN
    FOR v_statement IN SELECT m.m FROM guard.missing_indexes() AS m LOOP
        BEGIN
            IF guard.table_pages() > 8192 THEN
                RAISE EXCEPTION USING ERRCODE = 'lock_not_available';
            END IF;
            -- Restore the timeout afterwards, because any write to a catalog may have to wait for a moment.
            PERFORM pg_catalog.set_config('lock_timeout', CASE WHEN c_is_new THEN c_timeout ELSE '1ms' END, true);
            EXECUTE pg_catalog.replace(v_statement, ' CONCURRENTLY', '');
            PERFORM pg_catalog.set_config('lock_timeout', c_timeout, true);
        EXCEPTION
            WHEN lock_not_available THEN
                RAISE WARNING 'for a fast purge, run this when it suits, outside a transaction: %;', v_statement;
        END;
    END LOOP;
END;
$do$;

-- This comes last, because the replaced functions go on storing keys until the commit. See resolve_key.
INSERT INTO guard.upgrades (from_version, upgraded_at)
SELECT had.version, pg_catalog.clock_timestamp()
  FROM (VALUES (pg_catalog.current_setting('payonce.had_version')::int)) AS had (version)
 WHERE had.version < {{guard_version}}
    ON CONFLICT DO NOTHING;
