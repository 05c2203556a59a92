-- A server of schema version 3 may parse a statement again while the migration runs. It must not
-- resolve the row type of payments.charges first and then wait, because that table gets other names.
DO $do$
DECLARE
    v_names   text;
    v_columns text;
BEGIN
    -- These change nothing, but make such a statement wait at its result type instead.
    ALTER TYPE payments.charge_result ALTER ATTRIBUTE fence TYPE bigint;
    ALTER TYPE payments.due_charge ALTER ATTRIBUTE fence TYPE bigint;
    -- get_charge returns the row type itself, so it gets a wrapper with a copy of that type.
    IF to_regprocedure('payments.get_charge(text, text)') IS NULL OR to_regprocedure('payments.get_charge_row(text, text)') IS NOT NULL THEN
        RETURN;
    END IF;
    SELECT string_agg(format('c.%I', a.attname), ', ' ORDER BY a.attnum),
           string_agg(format('%I %s %s', a.attname, a.atttypid::regtype, 'COLLATE ' || nullif(a.attcollation, 0)::regcollation), ', ' ORDER BY a.attnum)
      INTO v_names, v_columns
      FROM pg_attribute AS a WHERE a.attrelid = 'payments.charges'::regclass AND a.attnum > 0;
    ALTER FUNCTION payments.get_charge(text, text) RENAME TO get_charge_row;
    EXECUTE format('CREATE TYPE payments.charge_of_3 AS (%s)', v_columns);
    EXECUTE format('CREATE FUNCTION payments.get_charge(p_merchant text, p_charge_id text) RETURNS SETOF payments.charge_of_3 '
                   'LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS %L',
                   format('BEGIN RETURN QUERY SELECT %s FROM payments.get_charge_row(p_merchant, p_charge_id) AS c; END;', v_names));
    REVOKE ALL ON FUNCTION payments.get_charge(text, text) FROM PUBLIC;
    GRANT EXECUTE ON FUNCTION payments.get_charge(text, text) TO payonce_app;
END;
$do$;
