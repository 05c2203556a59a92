-- A guard that stores, and so replays, one byte too many.
CREATE FUNCTION guard.add_byte()
RETURNS trigger
LANGUAGE plpgsql
AS $function$
BEGIN
    NEW.response_body := NEW.response_body || ' ';
    RETURN NEW;
END;
$function$;
CREATE TRIGGER add_byte BEFORE UPDATE ON guard.idempotency_keys
    FOR EACH ROW WHEN (NEW.response_status = 201) EXECUTE FUNCTION guard.add_byte();
