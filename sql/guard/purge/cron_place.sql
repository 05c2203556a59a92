-- pg_cron lives in the one database that cron.database_name names:
-- https://github.com/citusdata/pg_cron#setting-up-pg_cron
CREATE OR REPLACE FUNCTION guard.cron_place(OUT place text, OUT database text)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF EXISTS (SELECT FROM pg_extension AS e WHERE e.extname = 'pg_cron') THEN
        place := 'here';
        database := current_database()::text;
        RETURN;
    END IF;
    -- pg_settings hides the setting if pg_cron is not loaded, or if the role lacks pg_read_all_settings. But every role
    -- can see pg_cron's process in pg_stat_activity. That process runs as the bootstrap superuser, OID 10, so no other
    -- user's session can imitate it.
    database := coalesce(
        (SELECT s.setting FROM pg_settings AS s WHERE s.name = 'cron.database_name'),
        (SELECT a.datname FROM pg_stat_activity AS a
          WHERE a.application_name = 'pg_cron scheduler' AND a.usesysid = 10 LIMIT 1));
    -- While pg_cron's process is still starting, neither source above finds it. A permission error on
    -- reading its setting then shows that pg_cron is loaded.
    IF database IS NULL THEN
        BEGIN
            PERFORM current_setting('cron.database_name', true);
        EXCEPTION
            WHEN insufficient_privilege THEN
                place := 'elsewhere';
                RETURN;
        END;
    END IF;
    place := CASE
        WHEN database IS NULL THEN 'not_loaded'
        WHEN database = current_database() THEN 'not_created'
        ELSE 'elsewhere'
    END;
END;
$function$;

COMMENT ON FUNCTION guard.cron_place() IS
'Internal: returns where pg_cron is: here, elsewhere (in another database), not_created (CREATE EXTENSION has not run) or
not_loaded (not in shared_preload_libraries). While pg_cron starts, an owner who may not read its setting gets elsewhere
and a null database, even if it is this one.';
