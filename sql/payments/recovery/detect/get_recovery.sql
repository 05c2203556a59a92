-- Returns the open recovery window, and opens one if the guard has detected a possible loss.
CREATE OR REPLACE FUNCTION payments.get_recovery()
RETURNS payments.recovery
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_detected_at timestamptz := guard.detect_loss();
    v_window      payments.recovery;
BEGIN
    IF v_detected_at IS NULL THEN
        RETURN NULL;
    END IF;
    SELECT * INTO v_window FROM payments.recoveries AS r WHERE r.detected_at = v_detected_at;
    IF FOUND AND v_window.awaited IS NULL THEN
        RETURN v_window;
    END IF;
    IF payments.get_node_role() = 'coordinator' THEN -- it stores no payments
        RETURN NULL;
    END IF;
    -- After a database crash, it is not yet known whether commits were lost. v_window.awaited lists the payonce
    -- servers that have yet to confirm that their commits survived (check_in). If a server has not confirmed within 10
    -- seconds, decide_recovery assumes a loss.
    IF v_window.awaited IS NOT NULL AND clock_timestamp() < v_detected_at + interval '10 seconds' THEN
        RETURN v_window;
    END IF;
    RETURN payments.decide_recovery(p_overdue => v_window.detected_at);
END;
$function$;

COMMENT ON FUNCTION payments.get_recovery() IS
'The open recovery window, which may be provisional or narrowed; null if there is none.';
