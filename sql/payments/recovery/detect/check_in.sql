-- Records the heartbeat of a payonce server, which calls this about once a second. After a restart of the database, it
-- also checks that the commits which were confirmed to this server still exist.
--
-- p_confirmed_at is the time of the server's last successful heartbeat. If that heartbeat is still stored, so is every
-- earlier commit, because PostgreSQL can lose only its most recent commits. p_receipts identifies the server's writes
-- since that heartbeat, and has_commits checks that they still exist.
--
-- Locks: normally only the server's row in payments.servers. After a crash or a loss of commits, it first locks the
-- row of guard.continuity and then the recovery windows.
CREATE OR REPLACE FUNCTION payments.check_in(p_server text, p_confirmed_at timestamptz, p_receipts jsonb DEFAULT NULL)
RETURNS TABLE (state text, beat_at timestamptz)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now       timestamptz := clock_timestamp();
    v_started   timestamptz := pg_postmaster_start_time();
    v_window    payments.recovery;
    v_row       payments.servers;
    v_restarted boolean;
    v_lost      boolean;
    v_since     timestamptz;
BEGIN
    -- On Citus, shards can move, so a server cannot know which worker had its commits. A worker's crash therefore
    -- always opens a recovery window, and no check is made here.
    IF payments.get_node_role() <> 'single' THEN
        state := 'clear';
        RETURN NEXT;
        RETURN;
    END IF;
    v_window := payments.get_recovery();
    SELECT * INTO v_row FROM payments.servers AS s WHERE s.server_id = p_server;
    v_restarted := (p_server = ANY (v_window.awaited) OR v_row.started_at <> v_started) IS TRUE;
    IF v_restarted AND p_receipts IS NULL THEN
        state := 'send_receipts';
        RETURN NEXT;
        RETURN;
    END IF;
    v_lost := p_confirmed_at IS NOT NULL AND (v_row.beat_at >= p_confirmed_at) IS NOT TRUE
              OR v_restarted AND NOT payments.has_commits(p_receipts => p_receipts);

    IF v_lost OR p_server = ANY (v_window.awaited) THEN
        PERFORM 1 FROM guard.continuity AS c WHERE c.only_row FOR UPDATE;
        v_window := payments.get_recovery();
        IF NOT v_lost THEN
            UPDATE payments.recoveries AS r SET awaited = array_remove(r.awaited, p_server) WHERE r.detected_at = v_window.detected_at
            RETURNING r.* INTO v_window;
            IF cardinality(v_window.awaited) = 0 THEN
                v_window := payments.dismiss_loss();
            END IF;
        ELSIF v_window.awaited IS NOT NULL THEN
            v_window := payments.add_recovery(p_detected_at => v_window.detected_at, p_since => v_window.since);
        ELSIF NOT EXISTS (SELECT 1 FROM payments.recoveries AS r
                           WHERE r.detected_at >= coalesce(p_confirmed_at, v_row.beat_at) AND r.verdict IS DISTINCT FROM 'harmless')
        THEN
            -- This server has found that commits were lost, but no recovery window covers the loss. Either it went
            -- undetected until now, or an operator wrongly declared that nothing was lost. So open a window that
            -- reaches back at least to the last heartbeat before the loss. The usual starting point,
            -- installation.heartbeat_at, may be too late here, because it has kept advancing since the loss.
            SELECT max(s.beat_at) INTO v_since FROM payments.servers AS s WHERE s.server_id > '' AND s.started_at <> v_started;
            SELECT least(i.heartbeat_at, coalesce(v_row.beat_at, v_since), p_confirmed_at, v_now) INTO v_since
              FROM payments.installation AS i WHERE i.only_row;
            v_window := payments.open_recovery(p_since => v_since);
        END IF;
        UPDATE payments.recoveries AS r SET verdict = 'missed_commit'
         WHERE v_lost AND r.detected_at >= least(coalesce(p_confirmed_at, v_row.beat_at), v_window.detected_at);
    END IF;

    IF v_row.server_id IS NULL THEN
        DELETE FROM payments.servers AS s WHERE s.server_id > '' AND s.beat_at < v_now - interval '7 days';
    END IF;
    INSERT INTO payments.servers AS s (server_id, beat_at, started_at, lineage, can_prove)
    SELECT p_server, v_now, v_started, c.lineage,
           current_setting('fsync') = 'on' OR guard.detect_platform() IS NOT NULL
      FROM guard.continuity AS c WHERE c.only_row
    ON CONFLICT (server_id) DO UPDATE
       SET beat_at = greatest(excluded.beat_at, s.beat_at + interval '1 microsecond'), started_at = excluded.started_at,
           lineage = excluded.lineage, can_prove = excluded.can_prove
    RETURNING s.beat_at INTO beat_at;
    state := CASE WHEN v_window.awaited IS NOT NULL THEN 'provisional'
                  WHEN v_window.detected_at IS NOT NULL AND v_window.narrowed_at IS NULL THEN 'open' ELSE 'clear' END;
    RETURN NEXT;
END;
$function$;

COMMENT ON FUNCTION payments.check_in(text, timestamptz, jsonb) IS
'Records that a server runs, and opens a window if it misses a commit. p_confirmed_at: beat_at of its last check-in, null the first time.
state is clear, provisional or open, as the window is. After send_receipts, call again with p_receipts as for has_commits.';
