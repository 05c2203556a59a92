-- Converts a result of the guard to a movement_result without an attempt.
CREATE OR REPLACE FUNCTION payments.wrap_guard_result(p_result guard.result)
RETURNS payments.movement_result
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN ROW((p_result).*, NULL, NULL, NULL, NULL, NULL, NULL, NULL)::payments.movement_result;
END;
$function$;

COMMENT ON FUNCTION payments.wrap_guard_result(guard.result) IS
'Internal: a result of the guard as a result without an attempt.';
