-- Released functions have the parameter "payments.movements DEFAULT NULL". That default is a stored value of the
-- table's row type, and PostgreSQL 15.20 refuses to add a column with a default while one exists. A function that
-- returns null gives the same value, so released servers keep working. Migration 014 drops all of them.
DO $do$
DECLARE
    c_constant   CONSTANT text := 'DEFAULT NULL::(payments\.)?movements';
    v_definition text;
BEGIN
    FOR v_definition IN
        SELECT pg_catalog.pg_get_functiondef(p.oid)
          FROM pg_catalog.pg_proc AS p
         WHERE p.pronamespace = pg_catalog.to_regnamespace('payments') AND p.prokind = 'f'
           AND pg_catalog.pg_get_function_arguments(p.oid) ~ c_constant
    LOOP
        CREATE OR REPLACE FUNCTION payments.null_movement() RETURNS payments.movements
            LANGUAGE plpgsql STABLE AS 'BEGIN RETURN NULL; END';
        REVOKE ALL ON FUNCTION payments.null_movement() FROM PUBLIC;
        EXECUTE pg_catalog.regexp_replace(v_definition, c_constant, 'DEFAULT payments.null_movement()', 'g');
    END LOOP;
END;
$do$;
