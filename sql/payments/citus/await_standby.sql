-- Makes the commit wait for a synchronous standby, by writing an empty WAL message as guard.claim
-- does. On Citus, p_merchant selects the worker.
CREATE OR REPLACE FUNCTION payments.await_standby(p_merchant text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    PERFORM payments.require_local(p_merchant => p_merchant);
    PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> '';
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.await_standby IS
'Makes this transaction wait for the synchronous standby when it commits. False: there is none.';
