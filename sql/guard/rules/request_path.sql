-- Returns the value that the key's row stores for a request's method, path and
-- query. A long value is replaced by its hash.
CREATE OR REPLACE FUNCTION guard.request_path(p_target text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF char_length(p_target) > 2048 THEN
        -- Convert the text to bytes with decode, because convert_to is not immutable. decode treats a backslash,
        -- chr(92), as an escape character, so each one is doubled first.
        RETURN 'sha256:' || encode(sha256(decode(replace(p_target, chr(92), repeat(chr(92), 2)), 'escape')), 'hex');
    END IF;
    RETURN p_target;
END;
$function$;

COMMENT ON FUNCTION guard.request_path(text) IS
'Internal: the target itself, or its hash if it is longer than claim accepts.';
