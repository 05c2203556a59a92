-- Rejects an action whose operator or reason is missing or too long.
CREATE OR REPLACE FUNCTION payments.require_operator(p_actor text, p_reason text)
RETURNS void
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    ELSIF p_reason IS NULL OR char_length(btrim(p_reason)) NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_reason must say why, in 1 to 1000 characters' USING ERRCODE = 'IK014';
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.require_operator(text, text) IS
'Internal: raises IK014 for arguments out of range.';
