-- Locks: the continuity row.
CREATE OR REPLACE FUNCTION guard.mark_loss(p_at timestamptz)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_lineage text := guard.get_lineage();
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    INSERT INTO guard.continuity (only_row, stamp) VALUES (true, '0') ON CONFLICT (only_row) DO UPDATE SET stamp = excluded.stamp;
    -- detect_loss expects stamp to equal the row's xmin, so copy the xmin that the statement above gave the row.
    -- pg_current_xact_id() would be wrong inside a savepoint, where xmin is the subtransaction's ID.
    UPDATE guard.continuity AS c
       SET stamp = c.xmin, loss_detected_at = p_at, started_at = pg_postmaster_start_time(), lineage = v_lineage, restart_only = false
     WHERE c.only_row;
END;
$function$;

COMMENT ON FUNCTION guard.mark_loss(timestamptz) IS
'For the owner: records a loss of commits that cannot be detected, or ends the recovery window if p_at is null.';
