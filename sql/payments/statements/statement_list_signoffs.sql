-- Lists who signed off a month and who reopened it.
CREATE OR REPLACE FUNCTION payments.statement_list_signoffs(p_month date, p_account text)
RETURNS SETOF payments.statement_signoffs
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT * FROM payments.statement_signoffs AS s
     WHERE s.month = p_month - extract(day FROM p_month)::int + 1 AND s.account = coalesce(p_account, s.account)
     ORDER BY s.provider, s.account, s.step;
END;
$function$;

COMMENT ON FUNCTION payments.statement_list_signoffs IS
'For operators: the sign-offs and reopenings of the month of p_month, the oldest first. A null p_account means all accounts.';
