-- Lists the days whose statements were not read yet.
CREATE OR REPLACE FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date)
RETURNS SETOF date
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_back CONSTANT int := 14;
BEGIN
    RETURN QUERY
    SELECT d.day::date
      FROM generate_series(
               greatest(p_last - c_back, coalesce((SELECT min(s.day) FROM payments.statements AS s WHERE s.provider = p_provider), p_last)),
               p_last, '1 day') AS d (day)
     WHERE NOT EXISTS (SELECT FROM payments.statements AS s WHERE s.provider = p_provider AND s.day = d.day AND s.funds = p_funds)
     ORDER BY d.day;
END;
$function$;

COMMENT ON FUNCTION payments.statement_due(text, boolean, date) IS
'The days up to p_last, at most 14 back and none before the first one that was read, for which there is no statement of p_provider:
of its payments, or with p_funds of the changes of its balance. p_last alone where none was ever read.';
