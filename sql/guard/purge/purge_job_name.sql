-- pg_cron replaces a job that has the same name and owner, so each schema needs a name of its own. An existing job
-- named payonce-purge may belong to any schema, so it is recognized by its command.
CREATE OR REPLACE FUNCTION guard.purge_job_name()
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_short CONSTANT text := 'payonce-purge';
    c_long  CONSTANT text := c_short || '/' || 'guard';
    v_owner text := current_user::text;
    v_ours  boolean;
    v_long  boolean;
BEGIN
    EXECUTE format('SELECT bool_or(strpos(j.command, %L) > 0) FILTER (WHERE j.jobname = %L), bool_or(j.jobname = %L)'
                   ' FROM cron.job AS j WHERE j.username = %L', ' guard.purge(', c_short, c_long, v_owner)
       INTO v_ours, v_long;
    -- If the short name is free, only the schema with the default name takes it.
    RETURN CASE WHEN coalesce(v_ours, v_long IS NOT TRUE AND c_long = 'payonce-purge/guard') THEN c_short
                ELSE c_long END;
END;
$function$;

COMMENT ON FUNCTION guard.purge_job_name() IS
'Internal: the name of this schema''s pg_cron job. pg_cron must be in this database.';
