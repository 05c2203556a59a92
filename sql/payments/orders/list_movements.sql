-- Lists a merchant's charges, refunds or disputes, newest first.
--
-- Charges are sorted by ID, which begins with their time. Refunds and disputes are sorted by time and then by ID. The
-- indexes movements_listed and movements_listed_back have those orders. Their collation keeps other queries off them.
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
    v_before    timestamptz := coalesce(p_before, 'infinity');
    v_before_id text := coalesce(p_before_id, 'ch_~');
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
    END IF;
    -- The arguments are constants in a custom plan, so only the conditions and the order of one kind remain.
    v_ids := ARRAY(
        SELECT m.movement_id FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND (m.kind = p_kind) IS TRUE AND NOT m.superseded
           AND (p_order_id IS NULL OR m.order_id = p_order_id)
           AND (v_found IS NULL OR v_found <> '{}' AND m.movement_id = ANY (v_found))
           AND (p_order_id IS NOT NULL OR v_found IS NOT NULL
                OR m.kind COLLATE "POSIX" = p_kind AND (p_kind <> 'charge' OR m.merchant COLLATE "POSIX" = p_merchant))
           AND CASE WHEN p_kind = 'charge' THEN m.movement_id COLLATE "POSIX" < v_before_id
                    ELSE (m.created_at, m.movement_id COLLATE "POSIX") < (v_before, v_before_id) END
         ORDER BY CASE WHEN p_kind <> 'charge' THEN m.created_at END DESC, m.movement_id COLLATE "POSIX" DESC
         LIMIT p_limit);
    IF p_kind = 'refund' AND v_ids <> '{}' THEN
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
             WHERE m.merchant = p_merchant AND v_ids <> '{}' AND m.movement_id = ANY (v_ids));
END;
$function$;

COMMENT ON FUNCTION payments.list_movements(text, text, text, timestamptz, text, int, text, text) IS
'Returns up to p_limit movements of one kind as a JSON array, of one order unless p_order_id is null. For the next page, pass the
created_at and movement_id of the last one as p_before and p_before_id. p_number: only those with this merchant reference.
p_trade_no: only those with this ID at their provider. A refund has the status that get_movement gives it.';
