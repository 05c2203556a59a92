-- Opens a recovery window for a loss of commits that the database cannot detect, such as the restore of a copy that was
-- taken while PostgreSQL was stopped.
CREATE OR REPLACE FUNCTION payments.open_recovery(p_since timestamptz)
RETURNS payments.recovery
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF (isfinite(p_since) AND p_since <= v_now) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_since must be a time in the past' USING ERRCODE = 'IK101';
    END IF;
    IF payments.get_node_role() = 'coordinator' THEN
        PERFORM payments.run_on_workers(p_query => format('SELECT payments.open_recovery(%L)', to_jsonb(p_since) ->> 0));
        RETURN (SELECT r FROM payments.list_recoveries() AS r ORDER BY r.detected_at DESC LIMIT 1);
    END IF;
    PERFORM payments.get_recovery();
    PERFORM guard.mark_loss(p_at => v_now);
    RETURN payments.add_recovery(p_detected_at => v_now, p_since => p_since);
END;
$function$;

COMMENT ON FUNCTION payments.open_recovery(timestamptz) IS
'For operators: opens a recovery window for commits lost after p_since. A Citus coordinator opens one on each worker.';
