-- What follows when a refund was made, was refused, or came back.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.refund_ended(p_refund payments.movements, p_before text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_back   bigint;
    v_pays   boolean;
    v_charge payments.movements;
BEGIN
    SELECT coalesce(sum(m.amount), 0)::bigint INTO v_back
      FROM payments.movements AS m
     WHERE m.order_id = p_refund.order_id AND m.kind = 'refund' AND m.of_id = p_refund.of_id AND m.status = 'succeeded';
    UPDATE payments.orders AS o
       SET refunded = v_back, updated_at = v_now,
           status = CASE WHEN v_back = 0 THEN 'paid' WHEN v_back < o.amount THEN 'partially_refunded' ELSE 'refunded' END
     WHERE o.order_id = p_refund.order_id AND o.paid_charge_id = p_refund.of_id AND o.refunded <> v_back;
    -- Who has the money back has nothing to dispute.
    UPDATE payments.cases AS c
       SET resolved_at = v_now, detail = c.detail || jsonb_build_object('refunded', v_back)
     WHERE c.kind = 'fraud_warning' AND c.order_id = p_refund.order_id AND c.charge_id = p_refund.of_id AND c.resolved_at IS NULL
       AND v_back >= (SELECT m.amount FROM payments.movements AS m WHERE m.order_id = p_refund.order_id AND m.movement_id = p_refund.of_id);
    v_pays := EXISTS (SELECT FROM payments.orders AS o WHERE o.order_id = p_refund.order_id AND o.paid_charge_id = p_refund.of_id);
    IF NOT v_pays THEN
        -- It was no payment of the order: once all of it is back, nothing is left to decide.
        SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.order_id = p_refund.order_id AND m.movement_id = p_refund.of_id;
        UPDATE payments.cases AS c
           SET detail = c.detail || jsonb_build_object('refunded', v_back),
               resolved_at = CASE WHEN v_back >= v_charge.amount THEN v_now END
         WHERE c.kind IN ('second_payment', 'paid_after_close') AND c.order_id = p_refund.order_id AND c.charge_id = p_refund.of_id
           AND c.resolved_at IS NULL;
    END IF;

    IF p_refund.status = 'succeeded' AND NOT v_pays THEN
        -- Its merchant was told that the payment was not taken, and the order is as it was.
        RETURN;
    ELSIF p_refund.status = 'succeeded' THEN
        PERFORM payments.emit_event(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id, p_kind => 'refund_notice', p_reference => p_refund.movement_id);
        RETURN;
    END IF;
    IF p_refund.failure_kind <> 'unsent' THEN
        PERFORM payments.emit_event(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id, p_kind => 'refund_failed', p_reference => p_refund.movement_id);
    END IF;
    IF p_before IN ('pending', 'succeeded') OR p_refund.idempotency_key = '' THEN
        -- The buyer was promised the money, or no client waits who would see the refusal.
        -- One that was made past us may have a case already, under the provider's number.
        PERFORM payments.open_case(
            p_merchant => p_refund.merchant, p_kind => 'refund_failed', p_order_id => p_refund.order_id, p_charge_id => p_refund.of_id,
            p_event_key => CASE p_refund.idempotency_key WHEN '' THEN coalesce(p_refund.trade_no, p_refund.movement_id)
                                                         ELSE p_refund.movement_id END,
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'refund_id', p_refund.movement_id, 'trade_no', p_refund.trade_no, 'amount', p_refund.amount,
                'failure_code', p_refund.failure_code)));
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.refund_ended(payments.movements, text) IS
'Internal: brings the order, its cases and the messages to its merchant in line with a refund. p_before: its status before.';
