-- Locks: the same as hold.
CREATE OR REPLACE FUNCTION guard.hold_request(p_scope text, p_key text, p_fence text, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    ok := guard.hold(p_scope => p_scope, p_key => p_key, p_fence => p_fence::bigint);
END;
$function$;

COMMENT ON FUNCTION guard.hold_request(text, text, text) IS
'The same as hold, for a claim that open_request made.';
