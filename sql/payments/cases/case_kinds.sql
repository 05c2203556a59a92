-- Lists every kind of case. docs/reference/cases.md has the advice for each.
CREATE OR REPLACE FUNCTION payments.case_kinds()
RETURNS text[]
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN payments.list_case_kinds(p_trait => NULL);
END;
$function$;

COMMENT ON FUNCTION payments.case_kinds() IS 'Internal: what payments.cases.kind may be.';
