-- Recomputes the summaries of one period, and the search terms of its changed orders. It deletes the period's rows
-- from late_changes before it reads the orders, so a change that commits in between stays queued.
--
-- The caller must hold the advisory lock that update_summaries takes.
CREATE OR REPLACE FUNCTION payments.apply_late_changes(p_period timestamptz)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_merchant text;
    v_order_id text;
    v_owners   text[];
    v_orders   text[];
    v_rows     jsonb;
BEGIN
    WITH taken AS (DELETE FROM payments.late_changes AS c WHERE c.period = p_period RETURNING c.merchant, c.order_id, c.reindex)
    SELECT array_agg(t.merchant), array_agg(t.order_id) INTO v_owners, v_orders FROM taken AS t WHERE t.reindex;
    FOR v_merchant, v_order_id IN SELECT DISTINCT u.merchant, u.order_id FROM unnest(v_owners, v_orders) AS u (merchant, order_id) LOOP
        DELETE FROM payments.search_terms AS t WHERE t.merchant = v_merchant AND t.order_id = v_order_id;
        SELECT jsonb_agg(to_jsonb(s.*)) INTO v_rows
          FROM (SELECT o.merchant, o.order_id, o.created_at AS started_at, o.metadata
                  FROM payments.orders AS o WHERE o.merchant = v_merchant AND o.order_id = v_order_id
                UNION ALL
                SELECT m.merchant, m.order_id, m.created_at, m.metadata
                  FROM payments.movements AS m WHERE m.merchant = v_merchant AND m.order_id = v_order_id) AS s;
        PERFORM payments.add_search_terms(p_rows => v_rows);
    END LOOP;
    PERFORM payments.count_periods(p_from => p_period, p_until => p_period + interval '15 minutes');
END;
$function$;

COMMENT ON FUNCTION payments.apply_late_changes(timestamptz) IS 'Internal: brings the summaries of one period, and its search terms, up to date.';
