-- close_request documents these rules.
CREATE OR REPLACE FUNCTION guard.classify_result(
    p_result    text,
    p_status    int,
    p_store_408 boolean
)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN CASE
        WHEN p_result <> 'by_status' THEN p_result
        WHEN p_status IN (307, 308) THEN 'no_effect'
        -- These ask for a retry, so they cannot be stored. They do not prove that nothing was done, because a handler
        -- may pass on another service's status after it has charged.
        WHEN p_status IN (401, 425, 429) THEN 'error'
        WHEN p_status < 400 THEN 'success'
        WHEN p_status < 500 AND (p_status <> 408 OR p_store_408) THEN 'failure'
        ELSE 'error' END;
END;
$function$;

COMMENT ON FUNCTION guard.classify_result(text, int, boolean) IS
'Internal: what a handler''s response means: success, failure, no_effect, unknown or error.';
