-- Checks a ticket from enter_request, and returns the time at which it was issued. A ticket is these bytes, in hex:
--   - The claim token: 8 bytes for that time, in microseconds since 1970, and 8 random bytes.
--   - Optionally, a zero byte and the name of the application's schema. Later calls cannot look the schema up
--     themselves, because the connection or its search_path may have changed.
CREATE OR REPLACE FUNCTION guard.read_ticket(
    p_ticket text
)
RETURNS timestamptz
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF (p_ticket ~ '^00[0-9a-f]{30}(00([0-9a-f]{2})*){0,1}$') IS NOT TRUE THEN
        RAISE EXCEPTION 'p_ticket must be the ticket that enter_request returned' USING ERRCODE = 'IK017';
    END IF;
    RETURN to_timestamp(('x' || left(p_ticket, 16))::bit(64)::bigint / 1000000::double precision);
END;
$function$;

COMMENT ON FUNCTION guard.read_ticket(text) IS
'Internal: returns the time at which a ticket was issued. Raises IK017.';
