-- What each event does to a charge and its order. Events may come late and in any
-- order. False: nothing happened, since work that is going on has to end first.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.apply_event(
    p_order          payments.orders,
    p_charge         payments.movements,
    p_event          text,
    p_event_key      text,
    p_trade_no       text,
    p_refund_id      text,
    p_refunded       bigint,
    p_refunded_total bigint,
    p_code           text,
    p_give_back      boolean,
    p_respond_by     timestamptz
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_status text := CASE WHEN p_event = 'waiting' THEN 'pending' WHEN p_event IN ('failed', 'closed') THEN 'failed' ELSE 'succeeded' END;
    v_charge payments.movements := p_charge;
BEGIN
    IF p_refunded_total > (
        SELECT coalesce(sum(m.amount) FILTER (WHERE m.status IN ('pending', 'succeeded') OR p_refund_id IN (m.movement_id, m.number)), 0)
          FROM payments.movements AS m
         WHERE m.order_id = p_order.order_id AND m.kind = 'refund' AND m.of_id = v_charge.movement_id
        HAVING bool_or(m.status IN ('processing', 'in_doubt') AND NOT coalesce(p_refund_id IN (m.movement_id, m.number), false)))
    THEN
        -- The total holds one that was made past us, or the one of ours whose end
        -- nobody knows yet. Once that one has its end, it tells.
        RETURN false;
    END IF;
    IF v_charge.status = 'succeeded' AND v_charge.trade_no <> p_trade_no AND v_status = 'succeeded' THEN
        -- The buyer paid twice on one page of the provider's.
        INSERT INTO payments.movements AS m (
            movement_id, order_id, merchant, idempotency_key, fence, provider, amount, currency, status, trade_no, due_at, created_at,
            updated_at)
        VALUES (
            payments.charge_id_at(p_at => v_now) || substr(replace(gen_random_uuid()::text, '-', ''), 13), p_order.order_id, p_order.merchant, '', 0, v_charge.provider,
            p_order.amount, p_order.currency, 'processing', p_trade_no, v_now, v_now, v_now)
        RETURNING m.* INTO v_charge;
    END IF;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (p_order.merchant, p_order.order_id, v_charge.movement_id, 'notified',
            jsonb_build_object('provider', v_charge.provider, 'event', p_event, 'key', p_event_key), v_now);
    PERFORM payments.advance(
        p_order_id => p_order.order_id, p_movement_id => v_charge.movement_id, p_status => v_status,
        p_failure_kind => CASE p_event WHEN 'closed' THEN 'closed' END, p_trade_no => p_trade_no,
        p_code => CASE v_status WHEN 'failed' THEN coalesce(p_code, p_event) END, p_give_back => p_give_back,
        p_completes => false);

    IF p_event IN ('refund_partial', 'refund_full', 'refund_failed', 'refund_undelivered') THEN
        PERFORM payments.refund_told(
            p_order_id => p_order.order_id, p_charge_id => v_charge.movement_id, p_event => p_event,
            p_refund_id => coalesce(p_refund_id, p_event_key), p_refunded => p_refunded, p_refunded_total => p_refunded_total,
            p_code => p_code);
    END IF;
    IF p_event IN ('dispute_opened', 'dispute_won', 'dispute_lost', 'fraud_warning') THEN
        PERFORM payments.dispute_told(
            p_charge => v_charge, p_event => p_event, p_dispute_id => coalesce(p_refund_id, p_event_key), p_amount => p_refunded,
            p_reason => p_code, p_respond_by => p_respond_by);
    END IF;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.apply_event(payments.orders, payments.movements, text, text, text, text, bigint, bigint, text, boolean, timestamptz) IS
'Internal: the effect of one event of a notification.';
