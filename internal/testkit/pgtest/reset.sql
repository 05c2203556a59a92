-- Records the state of a newly migrated database, and defines pg_temp.reset_database, which restores that state.
-- Everything here is temporary, so only the session that runs this script sees it.

-- The reset deletes rows without firing triggers or checking foreign keys.
SET session_replication_role = replica;

CREATE TEMPORARY TABLE initial_rows (name regclass, content jsonb);
CREATE TEMPORARY TABLE initial_sequences AS
SELECT format('%I.%I', schemaname, sequencename)::regclass AS name, coalesce(last_value, start_value) AS value, last_value IS NOT NULL AS is_called
  FROM pg_sequences;
CREATE TEMPORARY TABLE initial_catalog (fingerprint text);

-- The result changes with every schema change, including TRUNCATE and GRANT, and while a session holds an advisory lock.
CREATE FUNCTION pg_temp.fingerprint_catalog() RETURNS text LANGUAGE sql AS $$
    SELECT count(*) || ' ' || sum(version::text::bigint)
      FROM (SELECT xmin FROM pg_class UNION ALL SELECT xmin FROM pg_attribute UNION ALL SELECT xmin FROM pg_proc
            UNION ALL SELECT xmin FROM pg_trigger UNION ALL SELECT xmin FROM pg_constraint UNION ALL SELECT xmin FROM pg_namespace
            UNION ALL SELECT xmin FROM pg_type UNION ALL SELECT xmin FROM pg_sequence
            UNION ALL SELECT xmin FROM pg_database WHERE datname = current_database()
            UNION ALL SELECT s.xmin FROM pg_db_role_setting AS s JOIN pg_database AS d ON d.oid = s.setdatabase WHERE d.datname = current_database()
            UNION ALL SELECT '1'::xid FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
                       WHERE l.locktype = 'advisory' AND d.datname = current_database()) AS catalog (version)
$$;

-- Returns false, and changes nothing, if the schema has changed. It uses DELETE, because TRUNCATE would discard the
-- query plans that the other sessions have cached.
CREATE FUNCTION pg_temp.reset_database() RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
    v_table record;
BEGIN
    IF pg_temp.fingerprint_catalog() <> (SELECT fingerprint FROM initial_catalog) THEN
        RETURN false;
    END IF;
    FOR v_table IN SELECT * FROM initial_rows LOOP
        EXECUTE format('DELETE FROM %s', v_table.name);
        IF v_table.content IS NOT NULL THEN
            EXECUTE format('INSERT INTO %1$s SELECT * FROM jsonb_populate_recordset(NULL::%1$s, $1)', v_table.name) USING v_table.content;
        END IF;
    END LOOP;
    -- The guard suspects lost commits unless this row's stamp is the ID of the transaction that wrote it.
    UPDATE guard.continuity SET stamp = pg_current_xact_id()::xid;
    PERFORM setval(name, value, is_called) FROM initial_sequences;
    RETURN true;
END $$;

DO $$
DECLARE
    v_table regclass;
BEGIN
    FOR v_table IN SELECT oid FROM pg_class WHERE relkind = 'r' AND relnamespace IN ('guard'::regnamespace, 'payments'::regnamespace) LOOP
        -- Otherwise the statistics, and so the query plans, would depend on the tests that ran before.
        EXECUTE format('ALTER TABLE %s SET (autovacuum_enabled = false)', v_table);
        EXECUTE format('INSERT INTO initial_rows SELECT $1, jsonb_agg(t) FROM %s AS t', v_table) USING v_table;
    END LOOP;
END $$;

INSERT INTO initial_catalog SELECT pg_temp.fingerprint_catalog();
