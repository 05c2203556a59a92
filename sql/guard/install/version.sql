-- The number is GuardVersion in sql/sql.go.
CREATE OR REPLACE FUNCTION guard.version()
RETURNS int
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN {{guard_version}};
END;
$function$;

COMMENT ON FUNCTION guard.version() IS
'The version of the installed guard. An install never replaces a newer one.';
