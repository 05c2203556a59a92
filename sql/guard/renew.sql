-- The limit of ten leases is what lets a reconciler assume that an attempt has ended.
-- Locks: the same as renew_request.
CREATE OR REPLACE FUNCTION guard.renew(p_ticket text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_ticket jsonb := guard.parse_ticket(p_ticket);
    v_left   float8 := date_part('epoch', (v_ticket ->> 'deadline')::timestamptz - clock_timestamp());
BEGIN
    IF v_left <= 0 THEN
        RETURN false;
    END IF;
    RETURN guard.renew_request(v_ticket ->> 'scope', v_ticket ->> 'key', v_ticket ->> 'fence',
                               least((v_ticket ->> 'lease')::float8, v_left));
END;
$function$;

COMMENT ON FUNCTION guard.renew(text) IS
'Holds the key of a ticket of start for another lease from now. Call it in autocommit mode, every third of a lease.
Returns false once ten leases have passed since start. It does not tell whether the caller still holds the key.';
