-- Lists a merchant's charges, refunds or disputes, newest first.
--
-- There is no index of movements by merchant, because it would slow every charge. If a merchant has few orders, its
-- movements are found through those orders. For a larger merchant, charges are read from the primary key (movement_id,
-- merchant), because charge IDs sort by time. Refunds and disputes are read from the index movements_apart, which is
-- sorted by kind and time.
CREATE OR REPLACE FUNCTION payments.list_movements(
    p_merchant  text,
    p_kind      text,
    p_order_id  text,
    p_before    timestamptz,
    p_before_id text,
    p_limit     int,
    p_number    text DEFAULT NULL,
    p_trade_no  text DEFAULT NULL
)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    c_small     CONSTANT int := 2000;
    v_before    timestamptz := coalesce(p_before, 'infinity');
    v_before_id text := coalesce(p_before_id, 'ch_~');
    v_orders    text[] := ARRAY[p_order_id];
    v_found     text[];
    v_ids       text[];
    v_refund    payments.movements;
    v_doubted   jsonb := '{}'::jsonb;
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000' USING ERRCODE = 'IK101';
    END IF;
    IF p_number IS NOT NULL OR p_trade_no IS NOT NULL THEN
        v_found := payments.find_movement_ids(p_merchant => p_merchant, p_kind => p_kind, p_number => p_number, p_trade_no => p_trade_no);
        v_orders := ARRAY(SELECT m.order_id FROM payments.movements AS m
                           WHERE m.merchant = p_merchant AND m.movement_id = ANY (v_found) AND coalesce(m.order_id = p_order_id, true));
    ELSIF p_order_id IS NULL THEN
        v_orders := ARRAY(SELECT o.order_id FROM payments.orders AS o
                           WHERE o.merchant = p_merchant AND o.merchant COLLATE "POSIX" = p_merchant ORDER BY o.created_at LIMIT c_small);
    END IF;
    IF cardinality(v_orders) < c_small OR v_found IS NOT NULL THEN
        v_ids := ARRAY(
            SELECT m.movement_id FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.order_id = ANY (v_orders) AND (m.kind = p_kind) IS TRUE
               AND NOT m.superseded AND (v_found IS NULL OR m.movement_id = ANY (v_found))
               AND CASE WHEN m.kind = 'charge' THEN m.movement_id < v_before_id ELSE (m.created_at, m.movement_id) < (v_before, v_before_id) END
             ORDER BY CASE WHEN m.kind <> 'charge' THEN m.created_at END DESC, m.movement_id DESC
             LIMIT p_limit);
    ELSIF p_kind = 'charge' THEN
        v_ids := ARRAY(
            SELECT m.movement_id FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.kind = 'charge' AND m.movement_id >= 'ch_' AND m.movement_id < v_before_id
             ORDER BY m.movement_id DESC
             LIMIT p_limit);
    ELSE
        v_ids := ARRAY(
            SELECT m.movement_id FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.kind <> 'charge' AND m.kind COLLATE "C" = p_kind AND NOT m.superseded
               AND (m.created_at, m.movement_id) < (v_before, v_before_id)
             ORDER BY m.created_at DESC, m.movement_id DESC
             LIMIT p_limit);
    END IF;
    IF p_kind = 'refund' THEN
        FOR v_refund IN SELECT * FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = ANY (v_ids) LOOP
            IF payments.may_have_lost_retry(p_refund => v_refund) THEN
                v_doubted := v_doubted || jsonb_build_object(v_refund.movement_id, jsonb_build_object('status', 'in_doubt'));
            END IF;
        END LOOP;
    END IF;
    IF current_setting('synchronous_standby_names') <> '' THEN -- Waits for the standby, as guard.claim does.
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN (SELECT coalesce(jsonb_agg(jsonb_build_object('movement', to_jsonb(m.*) || coalesce(v_doubted -> m.movement_id, '{}'), 'dispute', (
                       SELECT c.detail FROM payments.cases AS c
                        WHERE p_kind = 'dispute' AND c.merchant = p_merchant AND c.kind = 'dispute' AND c.order_id = m.order_id
                          AND c.event_key = m.trade_no)) ORDER BY array_position(v_ids, m.movement_id)), '[]')
              FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.movement_id = ANY (v_ids));
END;
$function$;

COMMENT ON FUNCTION payments.list_movements(text, text, text, timestamptz, text, int, text, text) IS
'Returns up to p_limit movements of one kind as a JSON array, of one order unless p_order_id is null. For the next page, pass the
created_at and movement_id of the last one as p_before and p_before_id. p_number: only those with this merchant reference.
p_trade_no: only those with this ID at their provider. A refund has the status that get_movement gives it.';
