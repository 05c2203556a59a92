-- Gives existing rows the merchant of their order. It commits in batches, so no row stays locked for long.
DO $do$
DECLARE
    c_batch CONSTANT int := 2000;
    v_table regclass;
    v_last  text;
    v_next  text;
BEGIN
    FOREACH v_table IN ARRAY '{payments.order_items,payments.cases,payments.journal,payments.outbox}'::regclass[] LOOP
        v_last := '';
        LOOP
            EXECUTE format('SELECT max(b.order_id) FROM (SELECT t.order_id FROM %s AS t WHERE t.order_id > $1 ORDER BY 1 LIMIT $2) AS b', v_table)
               INTO v_next USING v_last, c_batch;
            EXECUTE format('UPDATE %1$s AS t SET merchant = %2$s WHERE t.order_id BETWEEN $1 AND $2 AND t.merchant <> %2$s', v_table,
                           $$coalesce((SELECT o.merchant FROM payments.orders AS o WHERE o.order_id = t.order_id), '')$$)
              USING v_last, coalesce(v_next, v_last);
            COMMIT;
            EXIT WHEN v_next IS NULL;
            v_last := v_next;
        END LOOP;
    END LOOP;
END;
$do$;
