-- Reports whether a possible loss of commits was detected within the last p_ttl. guard.claim does not make this check,
-- because only some callers need it. Also, on Citus, guard.claim runs on a worker, and this check must read the
-- coordinator's guard.continuity.
CREATE OR REPLACE FUNCTION guard.is_recovering(p_ttl interval DEFAULT '24 hours')
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN coalesce(guard.detect_loss() + p_ttl > clock_timestamp(), false);
END;
$function$;

COMMENT ON FUNCTION guard.is_recovering(interval) IS
'True for p_ttl after a possible loss of commits. A key that looks new may then have been used: treat it as recovered.';
