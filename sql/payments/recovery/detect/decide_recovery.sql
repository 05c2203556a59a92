-- Decides whether a possible loss of commits opens a recovery window. From inside the database, a harmless crash looks
-- the same as the restore of a disk snapshot, which loses commits. To tell them apart, the payonce servers check that
-- their own commits still exist.
--
-- While they check, a provisional window is open. It prevents duplicate payments like any other window, but merchants
-- are not told about it. If each active server finds all of its commits, check_in deletes the window. If a server
-- finds a commit missing, cannot check, or does not answer in time, the window becomes final (add_recovery).
--
-- Locks: the row of guard.continuity, then the recovery windows.
CREATE OR REPLACE FUNCTION payments.decide_recovery(p_overdue timestamptz)
RETURNS payments.recovery
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
DECLARE
    -- A server counts as inactive, and is not waited for, if its last heartbeat is this much older than the newest
    -- heartbeat of any server. Servers send a heartbeat (check_in) before they move money, so an inactive server was
    -- not moving money at the crash.
    c_silence    CONSTANT interval := interval '30 seconds';
    -- After a crash, payonce normally waits for each active server in payments.servers to check that its commits
    -- survived. But if even the newest heartbeat is this old, the database may have been restored from an old copy.
    -- That copy does not list the servers that started later, so their lost commits could go unnoticed. payonce then
    -- assumes a loss without waiting.
    c_max_outage CONSTANT interval := interval '15 minutes';
    v_now        timestamptz := clock_timestamp();
    v_signal     guard.continuity;
    v_settings   payments.installation;
    v_window     payments.recovery;
    v_last_beat  timestamptz;
    v_awaited    text[];
BEGIN
    SELECT * INTO STRICT v_signal FROM guard.continuity AS c WHERE c.only_row FOR UPDATE;
    SELECT * INTO v_window FROM payments.recoveries AS r WHERE r.detected_at = v_signal.loss_detected_at;
    IF v_signal.loss_detected_at IS NULL THEN
        RETURN NULL;
    ELSIF v_window.awaited IS NOT NULL AND v_window.detected_at = p_overdue THEN
        RETURN payments.add_recovery(p_detected_at => v_window.detected_at, p_since => v_window.since);
    ELSIF v_window.detected_at IS NOT NULL THEN -- another caller was first
        RETURN v_window;
    END IF;
    SELECT * INTO STRICT v_settings FROM payments.installation AS i WHERE i.only_row;
    IF NOT v_settings.automatic_recovery THEN
        RETURN payments.dismiss_loss();
    END IF;

    SELECT max(s.beat_at) INTO v_last_beat FROM payments.servers AS s WHERE s.server_id > '';
    SELECT array_agg(s.server_id) INTO v_awaited
      FROM payments.servers AS s
     WHERE s.server_id > '' AND s.beat_at > v_last_beat - c_silence
    HAVING bool_and((s.can_prove AND s.lineage = v_signal.lineage) IS TRUE);
    -- A recovery window is provisional while the servers check whether their commits survived a crash. If such a
    -- window is still open, the database has crashed again during that check. The servers can no longer prove that the
    -- first crash lost nothing, so assume a loss and open a full recovery window at once.
    PERFORM 1 FROM payments.recoveries AS r WHERE r.ended_at IS NULL AND r.awaited IS NOT NULL;
    IF (NOT FOUND AND v_signal.restart_only AND v_awaited IS NOT NULL AND v_last_beat > v_now - c_max_outage) IS NOT TRUE THEN
        RETURN payments.add_recovery(p_detected_at => v_signal.loss_detected_at, p_since => v_settings.heartbeat_at);
    END IF;
    INSERT INTO payments.recoveries AS n (detected_at, since, awaited)
    SELECT v_signal.loss_detected_at, least(v_settings.heartbeat_at, v_signal.loss_detected_at, min(r.since)), v_awaited
      FROM payments.recoveries AS r WHERE r.ended_at IS NULL AND r.narrowed_at IS NULL
    RETURNING n.* INTO v_window;
    RETURN v_window;
END;
$function$;

COMMENT ON FUNCTION payments.decide_recovery(timestamptz) IS
'Internal: the window for the loss that the guard reports; null if it needs none. p_overdue: a provisional window whose time is up.';
