-- Finds orders by a metadata value, or by the start of an ID. Each index scan stops after p_limit rows.
CREATE OR REPLACE FUNCTION payments.operator_search(p_text text, p_by text, p_limit int DEFAULT 100)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
AS $function$
DECLARE
    v_term     bytea := payments.derive_search_term(p_value => p_text);
    v_start    text;
    v_end      text;
    v_orders   jsonb := '[]'::jsonb;
    v_merchant text;
    v_order_id text;
    v_rows     jsonb[] := ARRAY[]::jsonb[];
BEGIN
    IF p_by = 'metadata' THEN
        SELECT jsonb_agg(to_jsonb(f.*)) INTO v_orders
          FROM (SELECT t.merchant, t.order_id FROM payments.search_terms AS t WHERE t.term = v_term ORDER BY t.started_at DESC LIMIT p_limit) AS f;
    ELSE
        FOREACH v_start IN ARRAY ARRAY(SELECT DISTINCT unnest(payments.operator_spelled(p_text => p_text) || p_text)) LOOP
            v_end := v_start || chr(127);
            SELECT v_orders || coalesce(jsonb_agg(to_jsonb(f.*)), '[]') INTO v_orders
              FROM ((SELECT o.merchant, o.order_id FROM payments.orders AS o
                      WHERE o.order_id >= v_start AND o.order_id < v_end ORDER BY o.order_id DESC LIMIT p_limit)
                    UNION ALL
                    (SELECT m.merchant, m.order_id FROM payments.movements AS m
                      WHERE m.movement_id >= v_start AND m.movement_id < v_end ORDER BY m.movement_id DESC LIMIT p_limit)
                    UNION ALL
                    (SELECT m.merchant, m.order_id FROM payments.movements AS m
                      WHERE m.kind = 'charge' AND m.number >= v_start AND m.number < v_end ORDER BY m.number DESC LIMIT p_limit)
                    UNION ALL
                    (SELECT m.merchant, m.order_id FROM payments.movements AS m
                      WHERE m.trade_no COLLATE "C" >= v_start AND m.trade_no COLLATE "C" < v_end
                      ORDER BY m.trade_no COLLATE "C" DESC LIMIT p_limit)
                    UNION ALL
                    (SELECT m.merchant, m.order_id FROM payments.provider_ids AS p
                       JOIN payments.movements AS m ON m.merchant = p.merchant AND m.movement_id = p.charge_id
                      WHERE p.provider_id >= v_start AND p.provider_id < v_end ORDER BY p.provider_id DESC LIMIT p_limit)) AS f;
        END LOOP;
    END IF;

    FOR v_merchant, v_order_id IN
        SELECT DISTINCT f.merchant, f.order_id FROM jsonb_to_recordset(v_orders) AS f (merchant text, order_id text) ORDER BY 2 DESC, 1 LIMIT p_limit
    LOOP
        v_rows := v_rows || (
            SELECT jsonb_build_object('kind', 'order', 'id', o.order_id, 'order_id', o.order_id, 'merchant', o.merchant, 'provider', m.provider,
                                      'trade_no', m.trade_no, 'status', o.status, 'amount', o.amount, 'currency', o.currency, 'created_at', o.created_at)
              FROM payments.orders AS o
              LEFT JOIN payments.movements AS m ON m.merchant = o.merchant AND m.movement_id = coalesce(o.paid_charge_id, o.open_charge_id)
             WHERE o.merchant = v_merchant AND o.order_id = v_order_id);
    END LOOP;
    RETURN to_jsonb(array_remove(v_rows, NULL));
END;
$function$;

COMMENT ON FUNCTION payments.operator_search(text, text, int) IS
'For operators: at most p_limit orders as a JSON array. p_by metadata: the newest ones that have the value p_text, or whose charge or
refund has it. p_by prefix: those with an order ID, charge ID, refund ID, reference or provider''s ID that starts with p_text.';
