-- Fits a request's method, path and query into the key's row.
CREATE OR REPLACE FUNCTION guard.request_path(p_target text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF char_length(p_target) > 2048 THEN
        -- decode is immutable and convert_to is not; chr(92) is the backslash.
        RETURN 'sha256:' || encode(sha256(decode(replace(p_target, chr(92), repeat(chr(92), 2)), 'escape')), 'hex');
    END IF;
    RETURN p_target;
END;
$function$;

COMMENT ON FUNCTION guard.request_path(text) IS
'Internal: the target itself, or its hash if it is longer than claim accepts.';
