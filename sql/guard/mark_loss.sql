-- Locks: the continuity row.
CREATE OR REPLACE FUNCTION guard.mark_loss(p_at timestamptz)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    INSERT INTO guard.continuity VALUES (true, '0', p_at)
    ON CONFLICT (only_row) DO UPDATE SET loss_detected_at = p_at;
    -- Not pg_current_xact_id(): under a savepoint, xmin is the subtransaction's ID.
    UPDATE guard.continuity AS c SET stamp = c.xmin WHERE c.only_row;
END;
$function$;

COMMENT ON FUNCTION guard.mark_loss(timestamptz) IS
'For the owner: records a loss of commits that cannot be detected, or ends the recovery window if p_at is null.';
