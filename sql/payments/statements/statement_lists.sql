-- Reports whether the statements have another line that moves an attempt's money in the given direction.
CREATE OR REPLACE FUNCTION payments.statement_lists(
    p_attempt payments.movements,
    p_sign    int,
    p_except  uuid,
    p_since   timestamptz DEFAULT '-infinity'
)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN EXISTS (
        SELECT 1 FROM payments.statement_lines AS l
         WHERE l.movement_id = p_attempt.movement_id AND l.account = p_attempt.account AND l.in_force
           AND l.amount * p_sign > 0 AND l.line_id <> p_except AND l.at > p_since);
END;
$function$;

COMMENT ON FUNCTION payments.statement_lists IS
'Internal: whether a line after p_since, other than p_except, moves the money of an attempt in (1) or out (-1).';
