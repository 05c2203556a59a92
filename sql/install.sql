-- Runs after this version's functions are created, in the same transaction, for each schema that received
-- some. The functions that were just installed are recognized by their xmin, which is this transaction's
-- ID.
DO $do$
DECLARE
    c_now    CONSTANT pg_catalog.xid := pg_catalog.pg_current_xact_id()::pg_catalog.xid;
    c_gone   CONSTANT text := 'Gone since version {{version}}.';
    -- The role payonce_app is missing if the guard was installed by an owner who may not create roles.
    c_app    CONSTANT pg_catalog.oid := (SELECT r.oid FROM pg_catalog.pg_roles AS r WHERE r.rolname = 'payonce_app');
    v_schema text;
    v_old    record;
    v_type   pg_catalog.regtype;
BEGIN
    FOR v_schema IN
        SELECT n.nspname
          FROM pg_catalog.pg_namespace AS n
         WHERE n.nspname IN ('guard', 'payments')
           AND EXISTS (SELECT FROM pg_catalog.pg_proc AS p WHERE p.pronamespace = n.oid AND p.xmin = c_now)
    LOOP
        -- Retire the functions that this version no longer has. Servers of the old version may still call them. A
        -- function is dropped if the same call resolves to its successor. Otherwise it is replaced with a stub that
        -- raises the retryable error 57P03, and the next version drops the stub. Functions without our search_path are
        -- not ours, and are skipped. If only the guard was installed in a database that has the payments schema,
        -- nothing is retired, because the older payments functions may still call the old guard functions.
        FOR v_old IN
            SELECT pg_catalog.format('%I.%I(%s)', v_schema, p.proname, pg_catalog.pg_get_function_identity_arguments(p.oid)) AS name,
                   pg_catalog.format('%I.%I(%s) RETURNS %s', v_schema, p.proname, pg_catalog.pg_get_function_arguments(p.oid),
                                     pg_catalog.pg_get_function_result(p.oid)) AS head,
                   coalesce(pg_catalog.obj_description(p.oid, 'pg_proc'), '') AS comment,
                   p.prorettype = 'pg_catalog.trigger'::pg_catalog.regtype OR EXISTS (
                       SELECT FROM pg_catalog.pg_proc AS s
                        WHERE s.pronamespace = p.pronamespace AND s.proname = p.proname AND s.xmin = c_now
                          AND p.pronargs BETWEEN s.pronargs - s.pronargdefaults AND s.pronargs
                          AND (s.proargtypes::oid[])[0:p.pronargs - 1] = (p.proargtypes::oid[])[0:p.pronargs - 1]
                          AND s.proargnames[1:p.pronargs] IS NOT DISTINCT FROM p.proargnames[1:p.pronargs]) AS needless
              FROM pg_catalog.pg_proc AS p
             WHERE p.pronamespace = v_schema::pg_catalog.regnamespace
               AND p.prokind = 'f' AND p.xmin <> c_now AND p.proconfig @> ARRAY['search_path=pg_catalog, pg_temp']
               AND NOT EXISTS (
                   SELECT FROM pg_catalog.pg_proc AS o
                    WHERE o.pronamespace = pg_catalog.to_regnamespace('payments')
                   HAVING pg_catalog.count(*) > 0 AND pg_catalog.count(*) FILTER (WHERE o.xmin = c_now) = 0)
        LOOP
            IF v_old.needless OR v_old.comment LIKE 'Gone since version %' AND v_old.comment <> c_gone THEN
                EXECUTE 'DROP FUNCTION ' || v_old.name;
            ELSE
                EXECUTE pg_catalog.format(
                    'CREATE OR REPLACE FUNCTION %s LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS %L', v_old.head,
                    $body$BEGIN RAISE EXCEPTION 'payonce was upgraded, and this function is gone' USING ERRCODE = '57P03'; END$body$);
                EXECUTE pg_catalog.format('COMMENT ON FUNCTION %s IS %L', v_old.name, c_gone);
            END IF;
        END LOOP;

        -- Drop a retired table once no function uses its row type any more.
        FOR v_old IN
            SELECT pg_catalog.format('%I.%I', v_schema, c.relname) AS name
              FROM pg_catalog.pg_class AS c
             WHERE c.relnamespace = v_schema::pg_catalog.regnamespace AND c.relkind = 'r'
               AND pg_catalog.obj_description(c.oid, 'pg_class') LIKE 'Gone since version %'
               AND NOT EXISTS (SELECT FROM pg_catalog.pg_depend AS d
                                WHERE d.refobjid = c.reltype AND d.classid = 'pg_catalog.pg_proc'::pg_catalog.regclass)
        LOOP
            EXECUTE 'DROP TABLE ' || v_old.name || ' CASCADE';
        END LOOP;

        -- Reset the privileges: a new function starts with EXECUTE for PUBLIC, and a restored dump may
        -- have other grants. grants.sql then grants what the server needs.
        EXECUTE pg_catalog.format('REVOKE ALL ON ALL TABLES IN SCHEMA %I FROM PUBLIC', v_schema);
        EXECUTE pg_catalog.format('REVOKE ALL ON ALL ROUTINES IN SCHEMA %I FROM PUBLIC', v_schema);
        -- The functions run as the owner, who must keep all rights even if it is also the service's role.
        IF c_app <> (SELECT n.nspowner FROM pg_catalog.pg_namespace AS n WHERE n.nspname = v_schema) THEN
            EXECUTE pg_catalog.format('REVOKE ALL ON ALL TABLES IN SCHEMA %I FROM payonce_app', v_schema);
            EXECUTE pg_catalog.format('REVOKE ALL ON ALL ROUTINES IN SCHEMA %I FROM payonce_app', v_schema);
        END IF;
        -- Default privileges (ALTER DEFAULT PRIVILEGES) may have granted the new objects to other roles,
        -- so revoke those grants. Grants on objects that existed before this install are kept.
        FOR v_old IN
            SELECT o.name, pg_catalog.pg_get_userbyid(a.grantee) AS grantee
              FROM (SELECT p.oid, p.proowner, p.proacl, 'ROUTINE ' || p.oid::pg_catalog.regprocedure
                      FROM pg_catalog.pg_proc AS p
                     WHERE p.pronamespace = v_schema::pg_catalog.regnamespace
                    UNION ALL
                    SELECT c.oid, c.relowner, c.relacl, c.oid::pg_catalog.regclass::text
                      FROM pg_catalog.pg_class AS c
                     WHERE c.relnamespace = v_schema::pg_catalog.regnamespace AND c.relkind IN ('r', 'v')
                    UNION ALL
                    SELECT n.oid, n.nspowner, n.nspacl, pg_catalog.format('SCHEMA %I', n.nspname)
                      FROM pg_catalog.pg_namespace AS n
                     WHERE n.nspname = v_schema) AS o (oid, owner, acl, name),
                   LATERAL (SELECT DISTINCT e.grantee FROM pg_catalog.aclexplode(o.acl) AS e) AS a
             WHERE a.grantee NOT IN (0, o.owner)
               AND o.oid::text <> ALL (pg_catalog.string_to_array(pg_catalog.current_setting('payonce.had'), ' '))
        LOOP
            EXECUTE pg_catalog.format('REVOKE ALL ON %s FROM %I', v_old.name, v_old.grantee);
        END LOOP;
        FOR v_old IN
            SELECT p.oid::pg_catalog.regprocedure AS name
              FROM pg_catalog.pg_proc AS p
             WHERE p.pronamespace = v_schema::pg_catalog.regnamespace AND pg_catalog.obj_description(p.oid, 'pg_proc') = c_gone
               AND c_app IS NOT NULL
        LOOP
            EXECUTE pg_catalog.format('GRANT EXECUTE ON FUNCTION %s TO payonce_app', v_old.name);
        END LOOP;
        FOR v_type IN
            SELECT c.reltype FROM pg_catalog.pg_class AS c
             WHERE c.relnamespace = v_schema::pg_catalog.regnamespace AND c.relkind = 'c'
            UNION ALL
            SELECT t.oid FROM pg_catalog.pg_type AS t WHERE t.typnamespace = v_schema::pg_catalog.regnamespace AND t.typtype IN ('d', 'e')
        LOOP
            EXECUTE pg_catalog.format('REVOKE USAGE ON TYPE %1$s FROM PUBLIC', v_type);
            IF c_app IS NOT NULL THEN
                EXECUTE pg_catalog.format('GRANT USAGE ON TYPE %1$s TO payonce_app', v_type);
            END IF;
        END LOOP;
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
    v_statement text;
BEGIN
    SET LOCAL lock_timeout = '1ms';
    FOR v_statement IN SELECT m.m FROM guard.missing_indexes() AS m LOOP
        BEGIN
            IF guard.table_pages() > 8192 THEN
                RAISE EXCEPTION USING ERRCODE = 'lock_not_available';
            END IF;
            EXECUTE pg_catalog.replace(v_statement, ' CONCURRENTLY', '');
        EXCEPTION
            WHEN lock_not_available THEN
                RAISE WARNING 'for a fast purge, run this when it suits, outside a transaction: %;', v_statement;
        END;
    END LOOP;
END;
$do$;
