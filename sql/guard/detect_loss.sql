-- Locks: the continuity row, only for a new loss. Concurrent callers get the same time.
CREATE OR REPLACE FUNCTION guard.detect_loss()
RETURNS timestamptz
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_at timestamptz;
BEGIN
    SELECT c.loss_detected_at INTO v_at FROM guard.continuity AS c WHERE c.only_row AND c.xmin = c.stamp;
    IF FOUND THEN
        RETURN v_at;
    END IF;
    INSERT INTO guard.continuity AS c VALUES (true, '0', NULL)
    ON CONFLICT (only_row) DO UPDATE SET stamp = excluded.stamp WHERE c.xmin <> c.stamp;
    IF FOUND THEN
        PERFORM guard.mark_loss(clock_timestamp());
    END IF;
    RETURN (SELECT c.loss_detected_at FROM guard.continuity AS c WHERE c.only_row);
END;
$function$;

COMMENT ON FUNCTION guard.detect_loss() IS
'Returns when a possible loss of commits (a promotion, restore or crash) was first detected, or null. Records a new one.';
