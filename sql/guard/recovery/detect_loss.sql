-- Detects that the database may have lost commits. The unlogged table guard.continuity has one row. In it, stamp is
-- a copy of the row's own xmin, lineage names the cluster and timeline, and started_at is when PostgreSQL started.
-- Commits may be lost if that row
--   - is missing: a crash, promotion or physical restore has emptied the unlogged table;
--   - has an xmin that differs from its stamp: restoring a dump has inserted the row again, with a new xmin;
--   - has another lineage: this is a promoted standby or another cluster;
--   - was written before the last restart, on storage where the row would survive a crash or a snapshot restore.
--
-- Locks: the row of guard.continuity, only after a restart or a loss. Concurrent callers all get the same time of
-- detection.
CREATE OR REPLACE FUNCTION guard.detect_loss()
RETURNS timestamptz
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_at       timestamptz;
    v_row      guard.continuity;
    v_emptied  boolean;
    v_replaced boolean;
    v_survives boolean;
BEGIN
    SELECT c.loss_detected_at INTO v_at
      FROM guard.continuity AS c WHERE c.only_row AND c.xmin = c.stamp AND c.started_at = pg_postmaster_start_time();
    IF FOUND THEN
        RETURN v_at;
    END IF;
    INSERT INTO guard.continuity (only_row, stamp) VALUES (true, '0') ON CONFLICT (only_row) DO NOTHING;
    v_emptied := FOUND;
    SELECT * INTO STRICT v_row FROM guard.continuity AS c WHERE c.only_row FOR UPDATE;
    SELECT NOT v_emptied AND c.xmin <> c.stamp INTO v_replaced FROM guard.continuity AS c WHERE c.only_row;
    IF NOT v_replaced AND v_row.started_at = pg_postmaster_start_time() THEN -- another caller was first
        RETURN v_row.loss_detected_at;
    END IF;

    v_replaced := v_replaced OR (v_row.lineage <> guard.get_lineage()) IS TRUE;
    -- A crash normally empties guard.continuity, but the row survives on Aurora and on services that turn unlogged
    -- tables into logged ones. A crash then looks like a clean restart, so every restart counts as a possible loss.
    SELECT c.relpersistence <> 'u' OR (guard.detect_platform() = 'aurora') IS TRUE INTO v_survives
      FROM pg_class AS c WHERE c.oid = 'guard.continuity'::regclass;
    IF v_emptied OR v_replaced OR v_survives AND v_row.started_at IS NOT NULL THEN
        v_row.loss_detected_at := clock_timestamp();
        v_row.restart_only := NOT v_replaced;
    END IF;
    PERFORM guard.mark_loss(p_at => v_row.loss_detected_at);
    UPDATE guard.continuity AS c SET restart_only = v_row.restart_only WHERE c.only_row;
    RETURN v_row.loss_detected_at;
END;
$function$;

COMMENT ON FUNCTION guard.detect_loss() IS
'Returns when a possible loss of commits (a promotion, restore or crash) was first detected, or null. Records a new one.';
