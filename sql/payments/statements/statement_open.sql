-- Lists a period's lines that differ from payonce or from the provider's other report.
CREATE OR REPLACE FUNCTION payments.statement_open(p_first date, p_last date, p_limit int DEFAULT 1000)
RETURNS SETOF payments.statement_lines
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT * FROM (
        SELECT * FROM payments.statement_lines AS s WHERE s.day BETWEEN p_first AND p_last AND s.in_force AND s.difference <> 'awaited'
        UNION ALL
        SELECT * FROM payments.statement_list_funds_differences(p_provider => NULL, p_account => NULL, p_first => p_first, p_last => p_last)) AS l
     ORDER BY l.day, l.provider, l.at, l.line_id
     LIMIT p_limit;
END;
$function$;

COMMENT ON FUNCTION payments.statement_open IS
'For operators: the lines from p_first to p_last that differ from payonce or from the provider''s other report, the oldest first.
A null p_limit means all.';
