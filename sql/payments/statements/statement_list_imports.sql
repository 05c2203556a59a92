-- Lists the imports that touch a period, including replaced and undone ones.
CREATE OR REPLACE FUNCTION payments.statement_list_imports(p_first date, p_last date, p_account text)
RETURNS SETOF payments.statement_imports
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT * FROM payments.statement_imports AS i
     WHERE i.first_day <= p_last AND i.last_day >= p_first AND i.account = coalesce(p_account, i.account)
     ORDER BY i.import_id DESC;
END;
$function$;

COMMENT ON FUNCTION payments.statement_list_imports IS
'For operators: the imports that touch a period, the newest first. A null p_account means all accounts.';
