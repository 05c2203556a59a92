-- Citus sends a whole function call to the worker that stores the key only if the call is alone in its transaction.
-- Code that would batch several calls therefore first asks is_distributed whether the keys are on workers.
CREATE OR REPLACE FUNCTION guard.is_distributed()
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
BEGIN
    IF to_regclass('pg_catalog.pg_dist_partition') IS NOT NULL THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        RETURN EXISTS (SELECT 1 FROM pg_dist_partition AS d WHERE d.logicalrelid = 'guard.idempotency_keys'::regclass);
    END IF;
    RETURN false;
END;
$function$;

COMMENT ON FUNCTION guard.is_distributed IS
'True if Citus has distributed the keys.';
