-- Finds identity counters that would repeat an ID. Logical replication copies rows but not sequences, so all
-- counters start again at 1 on a replica that becomes the primary.
CREATE OR REPLACE FUNCTION payments.list_lagging_counters()
RETURNS TABLE (table_name text, column_name text)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    c_pages  CONSTANT int := 10000;
    v_column record;
    v_lags   boolean;
BEGIN
    -- Skip the check on Citus. Each worker has its own range of IDs, far above the coordinator's counter, so that
    -- counter would always seem to lag.
    IF payments.get_node_role() <> 'single' THEN
        RETURN;
    END IF;
    FOR v_column IN
        SELECT c.oid::regclass AS relation, a.attname, pg_get_serial_sequence(c.oid::regclass::text, a.attname)::regclass AS counter,
               pg_relation_size(c.oid) / current_setting('block_size')::int AS pages
          FROM pg_class AS c JOIN pg_attribute AS a ON a.attrelid = c.oid
         WHERE c.relnamespace = 'payments'::regnamespace AND c.relkind = 'r' AND a.attidentity <> '' AND NOT a.attisdropped
         ORDER BY c.relname
    LOOP
        -- Read only a sample of each table, because the journal is too large to read whole. A sample is enough: if a
        -- counter has started again at 1, most rows have an ID above its current value.
        EXECUTE format('SELECT max(t.%I) > coalesce(pg_sequence_last_value($1), 0) FROM %s AS t TABLESAMPLE SYSTEM ($2)',
                       v_column.attname, v_column.relation::regclass)
           INTO v_lags USING v_column.counter, 100.0 * c_pages / greatest(v_column.pages, c_pages);
        IF v_lags THEN
            table_name := v_column.relation::text;
            column_name := v_column.attname::text;
            RETURN NEXT;
        END IF;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.list_lagging_counters() IS
'The identity columns whose counter is below an ID that is in use. payments.advance_counters repairs them.';
