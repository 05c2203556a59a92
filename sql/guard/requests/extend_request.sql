-- Locks: the same as extend.
CREATE OR REPLACE FUNCTION guard.extend_request(p_scope text, p_key text, p_fence text, p_lease_seconds double precision, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    ok := guard.extend(p_scope => p_scope, p_key => p_key, p_fence => p_fence::bigint, p_lease => make_interval(secs => p_lease_seconds));
END;
$function$;

COMMENT ON FUNCTION guard.extend_request(text, text, text, double precision) IS
'The same as extend, for a claim that open_request made.';
