-- Grants the functions that members of payonce_app may call. The members have no other rights in this schema. The role
-- does not exist if the schema's owner may not create roles. Only the owner can then use the guard.
DO $do$
DECLARE
    v_function pg_catalog.regprocedure;
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles AS r WHERE r.rolname = 'payonce_app') THEN
        RETURN;
    END IF;
    EXECUTE 'GRANT USAGE ON SCHEMA guard TO payonce_app';
    FOR v_function IN
        SELECT p.oid
          FROM pg_catalog.pg_proc AS p
         WHERE p.pronamespace = 'guard'::pg_catalog.regnamespace
           AND p.proname IN (
               'claim', 'complete', 'release', 'extend', 'abandon', 'unclaim', 'hold', 'is_held', 'inspect', 'stats', 'sqlstates',
               'version', 'purge_job', 'purge_batch', 'table_pages', 'purge', 'begin_request', 'finish_request', 'once',
               'detect_loss', 'is_recovering', 'is_distributed', 'open_request', 'close_request', 'record_commit',
               'extend_request', 'hold_request', 'cancel_request', 'open_requests', 'close_requests',
               'enter_request', 'store_request', 'record_claim', 'pin_claim', 'require_version')
    LOOP
        EXECUTE pg_catalog.format('GRANT EXECUTE ON ROUTINE %s TO payonce_app', v_function);
    END LOOP;
END;
$do$;
