-- Moves each lagging identity counter past the IDs that are in use. payonce migrate calls it.
CREATE OR REPLACE FUNCTION payments.advance_counters()
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- @plpgsql_check_options: security_warnings = off
DECLARE
    v_column record;
BEGIN
    FOR v_column IN SELECT l.table_name, l.column_name FROM payments.list_lagging_counters() AS l LOOP
        EXECUTE format('SELECT setval($1, greatest(max(t.%I), pg_sequence_last_value($1))) FROM %s AS t',
                       v_column.column_name, v_column.table_name::regclass)
          USING pg_get_serial_sequence(v_column.table_name, v_column.column_name)::regclass;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.advance_counters() IS
'For the owner, after a switch to a logical replica: makes new cases, journal entries and imports get unused IDs.';
