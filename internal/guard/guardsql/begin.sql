DO $do$
DECLARE
    c_named CONSTANT text := pg_catalog.current_setting('payonce.grantee');
    v_owner text;
BEGIN
    -- Citus can alter a distributed table in this transaction only in
    -- sequential mode.
    PERFORM pg_catalog.set_config('citus.multi_shard_modify_mode', 'sequential', true);
    IF pg_catalog.current_setting('server_version_num')::int < 150000 THEN
        RAISE EXCEPTION 'the guard needs PostgreSQL 15 or newer, this is %',
            pg_catalog.current_setting('server_version');
    END IF;
    -- The functions run as their owner: a superuser who upgrades must not leave
    -- some of them running as a superuser.
    SELECT pg_catalog.pg_get_userbyid(n.nspowner) INTO v_owner
      FROM pg_catalog.pg_namespace AS n
     WHERE n.nspname = 'guard' AND pg_catalog.pg_get_userbyid(n.nspowner) <> current_user;
    IF FOUND THEN
        BEGIN
            EXECUTE pg_catalog.format('SET LOCAL ROLE %I', v_owner);
        EXCEPTION
            -- A second service may have the same script among its migrations. It succeeds if the owner has installed
            -- this version, and has given access to the role that the script would give it to.
            WHEN insufficient_privilege THEN
                IF pg_catalog.to_regprocedure('guard.version()') IS NULL THEN
                    RAISE;
                ELSIF guard.version() = {{version}} AND pg_catalog.has_function_privilege(
                    coalesce(nullif(c_named, ''), current_user), 'guard.claim'::pg_catalog.regproc::oid, 'EXECUTE')
                THEN
                    RAISE EXCEPTION 'guard version % is installed, and cannot be replaced by %', guard.version(),
                        current_user;
                END IF;
                RAISE;
        END;
    END IF;
END;
$do$;

-- Choose the role that gets access. The default, payonce_app, has members throughout the cluster, so it is not added
-- to a guard that was installed for named roles. If the schema has no comment that says so, its grants show it.
-- If the owner revoked payonce_app's USAGE on the schema, that role does not get it back either.
DO $do$
DECLARE
    c_named  CONSTANT text := pg_catalog.current_setting('payonce.grantee');
    c_schema CONSTANT pg_catalog.oid := pg_catalog.to_regnamespace('guard');
BEGIN
    -- As in payonce migrate, that role gains no USAGE in a database to which everybody may connect.
    PERFORM pg_catalog.set_config('payonce.shuts_out_app', (
        c_named = '' AND pg_catalog.has_database_privilege('public', pg_catalog.current_database(), 'CONNECT')
        AND pg_catalog.has_schema_privilege(pg_catalog.to_regrole('payonce_app'), c_schema, 'USAGE') IS NOT TRUE
    )::text, true);
    IF c_named <> '' THEN
        IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles AS r WHERE r.rolname = c_named) THEN
            RAISE EXCEPTION 'role % does not exist', c_named USING ERRCODE = 'undefined_object';
        END IF;
    ELSIF (pg_catalog.obj_description(c_schema, 'pg_namespace') LIKE '%for named roles only%' OR (
        SELECT pg_catalog.bool_and(pg_catalog.pg_get_userbyid(e.grantee) <> 'payonce_app'
                                   OR NOT pg_catalog.has_schema_privilege(e.grantee, c_schema, 'USAGE'))
          FROM pg_catalog.pg_proc AS p, pg_catalog.aclexplode(p.proacl) AS e
         WHERE p.pronamespace = c_schema AND p.proname = 'claim' AND e.grantee NOT IN (0, p.proowner)
           AND NOT pg_catalog.has_function_privilege('public', p.oid, 'EXECUTE'))) IS NOT TRUE
    THEN
        PERFORM pg_catalog.set_config('payonce.grantee', 'payonce_app', true);
    END IF;
END;
$do$;
