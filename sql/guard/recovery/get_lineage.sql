-- Identifies the cluster and its timeline. A restore into another cluster changes the system identifier. A promotion
-- or a point-in-time recovery changes the timeline.
--
-- If a managed service refuses to report either value, the result has the word "unknown" as its timeline. For example,
-- Aurora refuses to report the WAL position, which gives the timeline, unless wal_level is logical.
CREATE OR REPLACE FUNCTION guard.get_lineage()
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_system   text;
    v_timeline text;
BEGIN
    BEGIN
        SELECT s.system_identifier::text INTO v_system FROM pg_control_system() AS s;
        -- Read the timeline from the WAL file name, because the control file shows a new timeline only after the next
        -- checkpoint.
        v_timeline := left(pg_walfile_name(pg_current_wal_lsn()), 8);
    EXCEPTION WHEN OTHERS THEN
        v_timeline := 'unknown';
    END;
    RETURN concat(v_system, '/', v_timeline);
END;
$function$;

COMMENT ON FUNCTION guard.get_lineage() IS
'Internal: SYSTEM IDENTIFIER/TIMELINE, as far as this server tells.';
