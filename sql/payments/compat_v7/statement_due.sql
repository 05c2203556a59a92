-- For servers of schema version 7 during a rolling upgrade. They leave downloads to the new servers.
CREATE OR REPLACE FUNCTION payments.statement_due(p_provider text, p_funds boolean, p_last date)
RETURNS SETOF date
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    PERFORM p_provider, p_funds, p_last;
END;
$function$;

COMMENT ON FUNCTION payments.statement_due IS
'Returns no days. statement_list_due replaces it.';
