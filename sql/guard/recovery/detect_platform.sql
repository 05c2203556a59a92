-- Detects Aurora and Neon. Both replace PostgreSQL's storage with their own, so their commits are durable even if
-- fsync is off. Some Aurora versions hide the function aurora_version from the catalog, so the setting rds.extensions
-- is checked too.
CREATE OR REPLACE FUNCTION guard.detect_platform()
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF to_regproc('aurora_version') IS NOT NULL OR strpos(current_setting('rds.extensions', true), 'aurora_stat_utils') > 0 THEN
        RETURN 'aurora';
    END IF;
    RETURN CASE WHEN current_setting('neon.timeline_id', true) <> '' THEN 'neon' END;
END;
$function$;

COMMENT ON FUNCTION guard.detect_platform() IS
'Internal: aurora, neon, or null for any other server.';
