-- Dismisses a suspected loss of commits: clears the guard's signal, and deletes the provisional window that was open
-- while the servers checked their commits (see decide_recovery). A window from an earlier loss stays open.
--
-- The caller has locked the row of guard.continuity.
CREATE OR REPLACE FUNCTION payments.dismiss_loss()
RETURNS payments.recovery
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_window payments.recovery;
BEGIN
    DELETE FROM payments.recovery_lists AS l USING payments.recoveries AS r
     WHERE r.ended_at IS NULL AND r.awaited IS NOT NULL AND l.detected_at = r.detected_at;
    DELETE FROM payments.recoveries AS r WHERE r.ended_at IS NULL AND r.awaited IS NOT NULL;
    SELECT * INTO v_window FROM payments.recoveries AS r WHERE r.ended_at IS NULL;
    PERFORM guard.mark_loss(p_at => v_window.detected_at);
    RETURN v_window;
END;
$function$;

COMMENT ON FUNCTION payments.dismiss_loss() IS
'Internal: removes the provisional window, and returns the one that remains open, if any.';
