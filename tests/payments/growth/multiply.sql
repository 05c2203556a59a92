-- Adds copies of every order and of all that belongs to it. Each copy is one step older than the one before. The
-- columns come from the catalog, so a new one is copied too.
CREATE FUNCTION pg_temp.multiply(p_copies int, p_step interval) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    v_table  text;
    v_names  text;
    v_values text;
    v_step   interval;
BEGIN
    FOREACH v_table IN ARRAY '{payments.orders, payments.order_items, payments.movements, payments.journal,
        payments.outbox, payments.cases, payments.returns, payments.provider_ids, payments.search_terms,
        payments.summaries, guard.idempotency_keys}'::text[]
    LOOP
        -- Older keys would have been purged.
        v_step := CASE v_table WHEN 'guard.idempotency_keys' THEN interval '1 second' ELSE p_step END;
        SELECT string_agg(quote_ident(a.attname), ', '), string_agg(format(CASE
                   WHEN a.atttypid = 'timestamptz'::regtype THEN 't.%1$I - n * $2'
                   WHEN a.attname = 'feed_position' THEN 't.%1$I - n * $3 * 1000'
                   WHEN a.attname IN ('order_id', 'number', 'trade_no', 'idempotency_key', 'key', 'event_key',
                                      'reference', 'provider_id', 'refund_id', 'retry_of', 'movement_id', 'of_id',
                                      'charge_id', 'paid_charge_id') THEN $id$
                       CASE WHEN t.%1$I = '' THEN ''
                            WHEN t.%1$I LIKE 'ch\_0%%' THEN 'ch_'
                                || lpad(to_hex(('x' || substr(t.%1$I, 4, 12))::bit(48)::bigint - n * $3), 12, '0')
                                || substr(t.%1$I, 16)
                            ELSE t.%1$I || '-' || n END $id$
                   ELSE 't.%1$I' END, a.attname), ', ')
          INTO v_names, v_values
          FROM pg_attribute AS a
         WHERE a.attrelid = v_table::regclass AND a.attnum > 0 AND NOT a.attisdropped AND a.attidentity = '';
        EXECUTE format('WITH seed AS MATERIALIZED (TABLE %1$s)
                        INSERT INTO %1$s (%2$s) SELECT %3$s
                          FROM generate_series($1, 1, -1) AS n, LATERAL (SELECT * FROM seed WHERE n > 0 OFFSET 0) AS t',
                       v_table, v_names, v_values)
          USING p_copies, v_step, (extract(epoch FROM v_step) * 1000)::bigint;
    END LOOP;
END;
$$
