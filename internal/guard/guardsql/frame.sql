
DO $payonce$
DECLARE
    c_role     CONSTANT text := pg_catalog.current_setting('payonce.role', true);
    c_deadline CONSTANT timestamptz := pg_catalog.clock_timestamp()
        + coalesce(nullif(pg_catalog.current_setting('lock_timeout'), '0'), '1min')::interval;
    -- These settings are restored at the end, so that a surrounding transaction is unaffected.
    c_settings CONSTANT jsonb := (
        SELECT pg_catalog.jsonb_object_agg(s.name, pg_catalog.current_setting(s.name, true))
          FROM pg_catalog.unnest(ARRAY[
                   'role', 'client_min_messages', 'standard_conforming_strings', 'check_function_bodies',
                   'lock_timeout', 'citus.enable_ddl_propagation', 'citus.enable_unsafe_triggers']) AS s (name));
    v_detail   text;
    v_hint     text;
BEGIN
    LOOP
        BEGIN
            PERFORM pg_catalog.set_config('client_min_messages', 'warning', true),
                    pg_catalog.set_config('standard_conforming_strings', 'on', true),
                    pg_catalog.set_config('payonce.grantee', coalesce(c_role, ''), true);
            EXECUTE $install$
{{install}}
$install$;
            EXIT;
        EXCEPTION
            -- The rollback of this block has released its locks, so requests continue during the pause.
            WHEN lock_not_available OR deadlock_detected THEN
                IF pg_catalog.clock_timestamp() > c_deadline THEN
                    RAISE EXCEPTION 'another transaction keeps the guard''s tables locked, and nothing was changed'
                        USING ERRCODE = 'lock_not_available',
                              HINT = 'Run this script again when that transaction, such as a backup, has ended.',
                              DETAIL = (
                                  SELECT pg_catalog.format('Processes that hold locks: %s.',
                                             coalesce(pg_catalog.string_agg(DISTINCT l.pid::text, ', '), 'unknown'))
                                    FROM pg_catalog.pg_locks AS l
                                    JOIN pg_catalog.pg_class AS c ON c.oid = l.relation
                                    JOIN pg_catalog.pg_database AS d ON d.oid = l.database
                                   WHERE c.relnamespace = pg_catalog.to_regnamespace('guard')
                                     AND d.datname = pg_catalog.current_database()
                                     AND l.granted AND l.pid <> pg_catalog.pg_backend_pid());
                END IF;
                PERFORM pg_catalog.pg_sleep(1);
            WHEN OTHERS OR query_canceled THEN
                IF SQLERRM LIKE 'guard version % is installed, and cannot be replaced %' THEN
                    RAISE NOTICE '%; nothing was changed', SQLERRM;
                    RETURN;
                END IF;
                -- Raise a new error, because the context of the original one quotes the whole script.
                GET STACKED DIAGNOSTICS v_detail = PG_EXCEPTION_DETAIL, v_hint = PG_EXCEPTION_HINT;
                IF SQLSTATE = '42501' AND v_hint = '' THEN
                    SELECT pg_catalog.format(
                               'Role %s owns the guard. As that role, run this script, and then '
                               'SELECT guard.grant_access(%L).',
                               n.nspowner::pg_catalog.regrole, coalesce(nullif(c_role, ''), current_user))
                      INTO v_hint
                      FROM pg_catalog.pg_namespace AS n
                     WHERE n.nspname = 'guard' AND NOT pg_catalog.pg_has_role(n.nspowner, 'MEMBER');
                END IF;
                RAISE EXCEPTION '%', pg_catalog.concat_ws(': ', SQLERRM, nullif(v_detail, ''))
                    USING ERRCODE = SQLSTATE, HINT = coalesce(nullif(v_hint, ''), 'The script changed nothing.');
        END;
    END LOOP;
    PERFORM pg_catalog.set_config(s.key, s.value, true)
       FROM pg_catalog.jsonb_each_text(c_settings) AS s
      WHERE s.value <> pg_catalog.current_setting(s.key, true);
END;
$payonce$;
