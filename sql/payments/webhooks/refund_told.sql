-- Records a refund that a provider reports: one of ours, or one that was made at
-- the provider, past us.
--
-- The caller has locked the order; the charge has succeeded.
CREATE OR REPLACE FUNCTION payments.refund_told(
    p_order_id       text,
    p_charge_id      text,
    p_event          text,
    p_refund_id      text,
    p_refunded       bigint,
    p_refunded_total bigint,
    p_code           text
)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_charge payments.movements;
    v_row    payments.movements;
    v_amount bigint := p_refunded;
    v_id     text := p_refund_id;
BEGIN
    SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = p_charge_id;
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.kind = 'refund' AND m.of_id = p_charge_id
       AND (p_refund_id IN (m.movement_id, m.number) OR m.idempotency_key = '' AND m.trade_no = p_refund_id);
    IF p_event = 'refund_undelivered' THEN
        v_row.movement_id := coalesce(v_row.movement_id, p_refund_id);
        v_row.order_id := p_order_id;
        v_row.of_id := p_charge_id;
        v_row.amount := coalesce(v_row.amount, p_refunded);
        PERFORM payments.undelivered(p_refund => v_row, p_code => p_code);
        RETURN;
    ELSIF v_row.movement_id IS NOT NULL THEN
        PERFORM payments.advance(
            p_order_id => p_order_id, p_movement_id => v_row.movement_id,
            p_status => CASE p_event WHEN 'refund_failed' THEN 'failed' ELSE 'succeeded' END,
            p_failure_kind => CASE p_event WHEN 'refund_failed' THEN 'returned' END,
            p_code => CASE p_event WHEN 'refund_failed' THEN p_code END);
        IF p_event = 'refund_failed' OR p_refunded_total IS NULL THEN
            RETURN;
        END IF;
        -- The total may hold one that was made past us before, and is told later or never.
        v_id := NULL;
        v_amount := NULL;
    END IF;

    IF p_event = 'refund_failed' AND p_refunded IS NULL THEN
        -- Nobody knows how much did not arrive.
        PERFORM payments.open_case(
            p_merchant => (SELECT x.merchant FROM payments.orders AS x WHERE x.order_id = p_order_id), p_kind => 'refund_failed', p_order_id => p_order_id, p_charge_id => p_charge_id, p_event_key => p_refund_id,
            p_detail => jsonb_strip_nulls(jsonb_build_object('refund_id', p_refund_id, 'failure_code', p_code)));
        RETURN;
    ELSIF p_event <> 'refund_failed' THEN
        SELECT least(coalesce(v_amount, p_refunded_total - m.made), v_charge.amount - m.made) INTO v_amount
          FROM (SELECT coalesce(sum(r.amount), 0)::bigint
                  FROM payments.movements AS r
                 WHERE r.order_id = p_order_id AND r.kind = 'refund' AND r.of_id = p_charge_id
                   AND r.status IN ('pending', 'succeeded')) AS m (made);
        IF v_amount <= 0 THEN
            -- What was given back is known in full already.
            RETURN;
        END IF;
    END IF;
    -- An event's key may be too long for a number, or taken. Where it can be kept it
    -- has to be: it tells begin_refund that this refund is made.
    IF v_id IS NULL OR char_length(v_id) > 64 OR EXISTS (
        SELECT FROM payments.movements AS m WHERE m.movement_id = v_id
        UNION ALL
        SELECT FROM payments.movements AS m WHERE m.provider = v_charge.provider AND m.number = v_id AND m.kind = 'refund')
    THEN
        v_id := 'rf_' || replace(gen_random_uuid()::text, '-', '');
    END IF;
    INSERT INTO payments.movements AS m (
        movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, trade_no,
        due_at, sent_at, created_at, updated_at)
    VALUES (
        v_id, 'refund', p_order_id, p_charge_id, v_charge.merchant, '', 0, v_charge.provider, v_id, v_amount, v_charge.currency,
        'processing', CASE WHEN v_row.movement_id IS NULL THEN nullif(p_refund_id, v_id) END, v_now, '-infinity', v_now, v_now);
    PERFORM payments.advance(
        p_order_id => p_order_id, p_movement_id => v_id, p_status => CASE p_event WHEN 'refund_failed' THEN 'failed' ELSE 'succeeded' END,
        p_failure_kind => CASE p_event WHEN 'refund_failed' THEN 'returned' END,
        p_code => CASE p_event WHEN 'refund_failed' THEN p_code END);
END;
$function$;

COMMENT ON FUNCTION payments.refund_told(text, text, text, text, bigint, bigint, text) IS
'Internal: records a refund that a provider reports, made or failed, and moves the order with it. p_refunded is its amount;
where only the total is told, what that has above all known refunds was made past us.';
