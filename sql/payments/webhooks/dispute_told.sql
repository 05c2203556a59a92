-- What a provider tells of a dispute: the buyer's bank took the money back, or gave it
-- to the merchant again. Won and lost may follow each other; only an opening that comes
-- late changes nothing. A warning moves no money.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.dispute_told(
    p_charge     payments.movements,
    p_event      text,
    p_dispute_id text,
    p_amount     bigint,
    p_reason     text,
    p_respond_by timestamptz
)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_status text := CASE p_event WHEN 'dispute_opened' THEN 'pending' WHEN 'dispute_lost' THEN 'succeeded' ELSE 'failed' END;
    v_id     text := 'dp_' || replace(gen_random_uuid()::text, '-', '');
    v_detail jsonb;
    v_old    payments.movements;
BEGIN
    v_detail := jsonb_strip_nulls(jsonb_build_object(
        'provider', p_charge.provider, 'dispute_id', p_dispute_id, 'trade_no', p_charge.trade_no, 'amount', coalesce(p_amount, p_charge.amount),
        'reason', p_reason, 'respond_by', p_respond_by));
    IF p_event = 'fraud_warning' THEN
        PERFORM payments.open_case(p_merchant => p_charge.merchant, p_kind => p_event, p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
                                   p_event_key => p_dispute_id, p_detail => v_detail);
        RETURN;
    END IF;

    SELECT * INTO v_old
      FROM payments.movements AS m
     WHERE m.order_id = p_charge.order_id AND m.kind = 'dispute' AND m.of_id = p_charge.movement_id AND m.trade_no = p_dispute_id;
    IF v_old.status = v_status OR v_old.status IN ('succeeded', 'failed') AND v_status = 'pending' THEN
        RETURN;
    ELSIF v_old.movement_id IS NOT NULL THEN
        v_id := v_old.movement_id;
        UPDATE payments.movements AS m
           SET status = v_status, failure_kind = CASE v_status WHEN 'failed' THEN 'refused' END, updated_at = v_now
         WHERE m.order_id = p_charge.order_id AND m.movement_id = v_id;
    ELSE
        -- The provider's number may be one of our refunds: it stands beside one of ours.
        INSERT INTO payments.movements (
            movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, trade_no,
            failure_kind, sent_at, created_at, updated_at)
        VALUES (
            v_id, 'dispute', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, v_id,
            coalesce(p_amount, p_charge.amount), p_charge.currency, v_status, p_dispute_id,
            CASE v_status WHEN 'failed' THEN 'refused' END, '-infinity', v_now, v_now);
    END IF;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (p_charge.merchant, p_charge.order_id, p_charge.movement_id, p_event, v_detail, v_now);

    IF v_status = 'pending' THEN
        PERFORM payments.open_case(p_merchant => p_charge.merchant, p_kind => 'dispute', p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
                                   p_event_key => p_dispute_id, p_detail => v_detail);
    END IF;
    PERFORM payments.emit_event(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id, p_kind => p_event, p_reference => v_id);
    -- What was feared has come, or what was to be answered is decided.
    UPDATE payments.cases AS c
       SET resolved_at = v_now, detail = c.detail || jsonb_build_object('ended', p_event)
     WHERE c.order_id = p_charge.order_id AND c.charge_id = p_charge.movement_id AND c.resolved_at IS NULL
       AND (c.kind = 'fraud_warning' OR c.kind = 'dispute' AND c.event_key = p_dispute_id AND v_status <> 'pending');
END;
$function$;

COMMENT ON FUNCTION payments.dispute_told(payments.movements, text, text, bigint, text, timestamptz) IS
'Internal: books a dispute of a charge, tells its merchant, and opens or ends its case. p_event is dispute_opened, dispute_won,
dispute_lost or fraud_warning.';
