DO $do$
DECLARE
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
        EXECUTE pg_catalog.format('SET LOCAL ROLE %I', v_owner);
    END IF;
END;
$do$;
