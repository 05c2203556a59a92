-- A charge that is stored twice.
CREATE FUNCTION payments.store_again()
RETURNS trigger
LANGUAGE plpgsql
AS $function$
BEGIN
    NEW.movement_id := NEW.movement_id || '-again';
    NEW.number := NULL;
    IF NEW.movement_id NOT LIKE '%-again-again' THEN
        INSERT INTO payments.movements SELECT (NEW).*;
    END IF;
    RETURN NULL;
END;
$function$;
CREATE TRIGGER store_again AFTER INSERT ON payments.movements FOR EACH ROW EXECUTE FUNCTION payments.store_again();
