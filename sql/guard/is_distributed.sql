-- Citus runs a call on the key's worker only if the call is a transaction of its own. Callers therefore check this
-- function before they combine several calls in one transaction.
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
