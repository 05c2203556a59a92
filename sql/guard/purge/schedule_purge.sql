-- The job belongs to the owner of this schema, whoever calls. Statements on schema cron are
-- dynamic, because the extension may be missing.
CREATE OR REPLACE FUNCTION guard.schedule_purge(p_schedule text DEFAULT '0 3 * * *')
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- plpgsql_check cannot see that the dynamic statements write.
-- @plpgsql_check_options: performance_warnings = off
DECLARE
    -- The purge and the cleanup of its run log are separate jobs, because purge commits and must be a statement of its
    -- own. The cleanup deletes log rows by age. pg_cron before 1.6.3 records no time for a run that could not connect,
    -- so those rows are deleted once 10,000 newer runs have followed.
    c_trim     CONSTANT text :=
        'DELETE FROM cron.job_run_details AS d USING cron.job AS j '
        'WHERE j.jobid = d.jobid AND j.jobname LIKE ''payonce-purge%'' '
        'AND (coalesce(d.end_time, d.start_time) < now() - interval ''7 days'' '
        'OR (d.start_time IS NULL AND d.status = ''failed'' '
        'AND d.runid < (SELECT max(r.runid) - 10000 FROM cron.job_run_details AS r)))';
    c_trim_at  CONSTANT text := '17 4 * * *';
    v_place    text;
    v_database text;
    v_name     text;
    v_job      bigint;
BEGIN
    IF p_schedule IS NULL OR p_schedule = '' THEN
        RAISE EXCEPTION 'p_schedule must be a cron schedule' USING ERRCODE = 'IK011';
    END IF;

    SELECT c.place, c.database INTO v_place, v_database FROM guard.cron_place() AS c;
    CASE v_place
        WHEN 'elsewhere' THEN
            -- Job names are unique per user across the cluster, so the name includes the database, and the schema
            -- unless that has its default name. Only a superuser may schedule a job for another role, and a job of the
            -- superuser's own would run the owner's code with superuser rights. The hint therefore switches to the
            -- owner's role before it schedules the jobs.
            RAISE EXCEPTION 'pg_cron is not in database %: nothing is scheduled', current_database()
                USING ERRCODE = 'IK012',
                      HINT = concat_ws(E'\n',
                          coalesce(
                              'Run in database ' || quote_ident(v_database) || ', as an administrator:',
                              format('Where cron.database_name is %s, run CREATE EXTENSION pg_cron here. Otherwise '
                                     'run in the database that it names, as an administrator:', current_database())),
                          (SELECT format('ALTER ROLE %I LOGIN;', current_user)
                             FROM pg_roles AS r WHERE r.rolname = current_user AND NOT r.rolcanlogin),
                          format('GRANT USAGE ON SCHEMA cron TO %I;', current_user),
                          format('GRANT EXECUTE ON FUNCTION cron.schedule_in_database TO %I;', current_user),
                          format('SET ROLE %I;', current_user),
                          format('SELECT cron.schedule_in_database(%L, %L, %L, %L);',
                                 concat('payonce-purge-', current_database(), nullif('/' || 'guard', '/guard')),
                                 p_schedule, 'CALL guard.purge()', current_database()),
                          format('SELECT cron.schedule(%L, %L, %L);', 'payonce-purge-log', c_trim_at, c_trim),
                          'RESET ROLE;');
        WHEN 'not_created' THEN
            RAISE EXCEPTION 'pg_cron is not in database %: nothing is scheduled', current_database()
                USING ERRCODE = 'IK012', HINT = 'Run here, as an administrator: CREATE EXTENSION pg_cron;';
        WHEN 'not_loaded' THEN
            RAISE EXCEPTION 'pg_cron is not loaded by this server: nothing is scheduled'
                USING ERRCODE = 'IK012',
                      HINT = format('Install it, set shared_preload_libraries = ''pg_cron'' and '
                                    'cron.database_name = %L, restart, and run here: CREATE EXTENSION pg_cron;',
                                    current_database());
        ELSE
            NULL;
    END CASE;

    IF NOT has_schema_privilege('cron', 'USAGE') THEN
        RAISE EXCEPTION 'role %, which owns the guard, may not use pg_cron', current_user
            USING ERRCODE = 'insufficient_privilege',
                  HINT = format('Run as an administrator: GRANT USAGE ON SCHEMA cron TO %I;', current_user);
    END IF;
    IF NOT (SELECT r.rolcanlogin FROM pg_roles AS r WHERE r.rolname = current_user) THEN
        RAISE EXCEPTION 'role %, which owns the guard and would run the job, may not log in', current_user
            USING ERRCODE = 'insufficient_privilege',
                  HINT = format('Run as an administrator: ALTER ROLE %I LOGIN;', current_user);
    END IF;

    v_name := guard.purge_job_name();
    -- Scheduling an inactive job again does not reactivate it.
    EXECUTE format('SELECT count(cron.unschedule(j.jobid)) FROM cron.job AS j'
                   ' WHERE j.jobname IN (%L, %L) AND j.username = current_user AND NOT j.active',
                   v_name, 'payonce-purge-log');
    EXECUTE format('SELECT cron.schedule(%L, %L, %L)', 'payonce-purge-log', c_trim_at, c_trim);
    EXECUTE format('SELECT cron.schedule(%L, %L, %L)', v_name, p_schedule, 'CALL guard.purge()') INTO v_job;
    RETURN v_job;
END;
$function$;

COMMENT ON FUNCTION guard.schedule_purge(text) IS
'Makes pg_cron call guard.purge() as the owner of this schema, and delete that job''s run log after 7 days. p_schedule is a
cron expression, in GMT unless cron.timezone is set; the default is 03:00 every night. Call it again to change the schedule.
Returns the ID of the job, which is named payonce-purge, or payonce-purge/SCHEMA if the schema has another name.
The owner needs LOGIN, and USAGE on schema cron.
Raises IK011 for an empty schedule, 22023 for an invalid one, and IK012 if pg_cron is not in this database. The hint of
IK012 has the statements to run.';
