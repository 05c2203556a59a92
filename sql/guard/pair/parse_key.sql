-- Reads the header as the packages do: a bare value, or a quoted string of RFC 9651 with optional parameters.
CREATE OR REPLACE FUNCTION guard.parse_key(p_header text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_key   text := p_header;
    v_parts text[];
BEGIN
    IF octet_length(p_header) > 1000 THEN
        RETURN NULL;
    ELSIF starts_with(p_header, '"') THEN
        v_parts := regexp_match(p_header, E'^"(([^"\\\\]|\\\\["\\\\])*)"(.*)$');
        v_key := CASE WHEN length(v_parts[3]) <= 255 AND v_parts[3] ~ (guard.get_contract() ->> 'key_parameters')
                      THEN regexp_replace(v_parts[1], E'\\\\(.)', E'\\1', 'g') END;
    END IF;
    RETURN CASE WHEN v_key ~ '^[ -~]+$' AND length(v_key) <= 255 THEN v_key END;
END;
$function$;

COMMENT ON FUNCTION guard.parse_key(text) IS
'Internal: the key in an Idempotency-Key header, or null if the header is invalid.';
