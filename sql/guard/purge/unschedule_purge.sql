CREATE OR REPLACE FUNCTION guard.unschedule_purge()
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- plpgsql_check cannot see that the dynamic statements write.
-- @plpgsql_check_options: performance_warnings = off
DECLARE
    v_place    text;
    v_database text;
    v_name     text;
    v_log      text;
    v_done     boolean;
BEGIN
    SELECT c.place, c.database INTO v_place, v_database FROM guard.cron_place() AS c;
    IF v_place = 'elsewhere' THEN
        RAISE EXCEPTION 'pg_cron is not in database %: its jobs are out of reach', current_database()
            USING ERRCODE = 'IK012',
                  HINT = concat_ws(E'\n',
                      format('Run in the database that cron.database_name names (%s), as %I or a superuser:',
                             coalesce(v_database, 'unknown to the owner of the guard'), current_user),
                      format('SELECT cron.unschedule(jobid) FROM cron.job WHERE database = %L AND command = %L;',
                             current_database(), 'CALL guard.purge()'));
    END IF;
    IF v_place <> 'here' OR NOT has_schema_privilege('cron', 'USAGE') THEN
        RETURN false;
    END IF;

    v_name := guard.purge_job_name();
    -- All guards of one owner share the job that trims the run log, so only the last one removes it.
    EXECUTE format('SELECT %1$L WHERE NOT EXISTS (SELECT FROM cron.job AS j WHERE j.username = current_user'
                   ' AND starts_with(j.jobname, %2$L) AND j.jobname NOT IN (%1$L, %3$L))',
                   'payonce-purge-log', 'payonce-purge', v_name)
       INTO v_log;
    EXECUTE format('DELETE FROM cron.job_run_details AS d USING cron.job AS j'
                   ' WHERE j.jobid = d.jobid AND j.jobname IN (%L, %L) AND j.username = current_user',
                   v_name, v_log);
    EXECUTE format('SELECT count(cron.unschedule(j.jobid)) > 0 FROM cron.job AS j'
                   ' WHERE j.jobname IN (%L, %L) AND j.username = current_user',
                   v_name, v_log)
       INTO v_done;
    RETURN v_done;
END;
$function$;

COMMENT ON FUNCTION guard.unschedule_purge() IS
'Removes the jobs of schedule_purge and their run log. Returns false if there were none. Raises IK012 if pg_cron is in
another database; the hint has the statement to run there.';
