-- The error does not quote the text, which may be personal data.
CREATE OR REPLACE FUNCTION guard.read_note(p_text text, p_name text)
RETURNS jsonb
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_note jsonb;
BEGIN
    IF octet_length(p_text) > 2048 THEN
        RAISE EXCEPTION '% has % bytes, and the limit is 2048', p_name, octet_length(p_text) USING ERRCODE = 'IK020';
    END IF;
    BEGIN
        v_note := p_text::jsonb;
    EXCEPTION WHEN data_exception THEN
        v_note := NULL;
    END;
    IF jsonb_typeof(v_note) IS DISTINCT FROM 'object' THEN
        RAISE EXCEPTION '% must be a JSON object without NUL characters', p_name USING ERRCODE = 'IK020';
    END IF;
    -- jsonb writes every digit of a number such as 1e100000.
    IF octet_length(v_note::text) > 8192 THEN
        RAISE EXCEPTION '% has numbers with too many digits', p_name USING ERRCODE = 'IK020';
    END IF;
    RETURN v_note;
END;
$function$;

COMMENT ON FUNCTION guard.read_note(text, text) IS
'Internal: parses the note that was passed as the argument p_name. Raises IK020.';
