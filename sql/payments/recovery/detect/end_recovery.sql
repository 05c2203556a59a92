-- Ends a recovery window. Unlike judge_loss, it does not declare that nothing was lost, so refunds keep taking the
-- precautions for lost commits. Queued look-ups continue, but new requests no longer wait for them.
CREATE OR REPLACE FUNCTION payments.end_recovery()
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    PERFORM payments.get_recovery();
    PERFORM guard.mark_loss(p_at => NULL);
    UPDATE payments.installation AS i SET heartbeat_at = v_now WHERE i.only_row;
    DELETE FROM payments.recovery_lists AS l WHERE l.detected_at > '-infinity';
    DELETE FROM payments.recoveries AS r WHERE r.ended_at IS NULL AND r.awaited IS NOT NULL;
    UPDATE payments.recoveries AS r SET ended_at = v_now WHERE r.ended_at IS NULL;
    RETURN FOUND OR 't' IN (SELECT w.w FROM payments.run_on_workers(p_query => 'SELECT payments.end_recovery()', p_all => true) AS w);
END;
$function$;

COMMENT ON FUNCTION payments.end_recovery() IS
'For operators: ends the recovery window; on a Citus coordinator, those of all workers. False: none was open.';
