-- The lines of some days that differ.
CREATE OR REPLACE FUNCTION payments.statement_open(p_first date, p_last date, p_limit int DEFAULT 1000)
RETURNS SETOF payments.statement_lines
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT l.*
      FROM payments.statement_lines AS l
     WHERE l.day BETWEEN p_first AND p_last AND l.difference IS NOT NULL
     ORDER BY l.day, l.provider, l.at, l.line_id
     LIMIT p_limit;
END;
$function$;

COMMENT ON FUNCTION payments.statement_open(date, date, int) IS
'For operators: at most p_limit lines of the days from p_first to p_last that are not as payonce has them, the oldest first.';
