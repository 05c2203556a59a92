-- Returns the statements' sums for each day of a period.
CREATE OR REPLACE FUNCTION payments.statement_day(p_first date, p_last date)
RETURNS SETOF payments.statement_sums
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT * FROM payments.statement_sums AS s
     WHERE s.day BETWEEN p_first AND p_last
     ORDER BY s.day, s.provider, s.account, s.currency, s.kind, s.ours DESC;
END;
$function$;

COMMENT ON FUNCTION payments.statement_day IS
'For operators: the sums of the statements from p_first to p_last.';
