-- Raises an error if the installed guard is older than p_version. It is IMMUTABLE so that PostgreSQL calls it when it
-- plans a prepared statement, and not on every execution.
CREATE OR REPLACE FUNCTION guard.require_version(p_version int)
RETURNS boolean
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_version > guard.version() THEN
        RAISE EXCEPTION 'version % of the guard is installed, and the caller needs version %', guard.version(), p_version
            USING ERRCODE = '42883';
    END IF;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION guard.require_version(int) IS
'Returns true, or raises 42883 (undefined_function) if the installed guard is older than p_version. The packages call it within
their claim. Otherwise a handler could run, and only then find that its response cannot be stored.';
