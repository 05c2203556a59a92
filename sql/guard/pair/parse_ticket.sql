CREATE OR REPLACE FUNCTION guard.parse_ticket(p_ticket text)
RETURNS jsonb
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF (p_ticket LIKE '{"key": "%"fence": "%"scope": "%"recovered": %}') IS NOT TRUE THEN
        RAISE EXCEPTION 'p_ticket must be the ticket that guard.start returned; without one, do not do the work'
            USING ERRCODE = 'IK017';
    END IF;
    RETURN p_ticket::jsonb;
END;
$function$;

COMMENT ON FUNCTION guard.parse_ticket(text) IS 'Internal: the fields of a ticket of start.';
