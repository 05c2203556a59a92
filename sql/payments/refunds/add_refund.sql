-- Stores a refund, or opens one again that was refused or never sent: it keeps its
-- number, since a new one might give the money back twice. Only one that the
-- provider had made, and that came back, gets another.
--
-- The caller holds the key and has locked the order.
CREATE OR REPLACE FUNCTION payments.add_refund(
    p_scope     text,
    p_key       text,
    p_fence     bigint,
    p_order     payments.orders,
    p_again     payments.movements,
    p_refund_id text,
    p_spare     text,
    p_amount    bigint,
    p_lease     interval
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    SELECT * INTO STRICT v_charge
      FROM payments.movements AS m WHERE m.order_id = p_order.order_id AND m.movement_id = p_order.paid_charge_id;
    IF p_again.movement_id IS NOT NULL THEN
        UPDATE payments.movements AS m
           SET status = 'processing', idempotency_key = p_key, fence = p_fence,
               number = CASE WHEN m.failure_kind = 'returned' THEN p_spare ELSE m.number END,
               failure_kind = NULL, failure_code = NULL, failure_message = NULL, due_at = v_now + p_lease, sent_at = v_now, updated_at = v_now
         WHERE m.order_id = p_order.order_id AND m.movement_id = p_again.movement_id
        RETURNING m.* INTO v_row;
    ELSE
        INSERT INTO payments.movements AS m (
            movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status,
            due_at, sent_at, created_at, updated_at)
        VALUES (
            p_refund_id, 'refund', p_order.order_id, v_charge.movement_id, p_order.merchant, p_key, p_fence, v_charge.provider,
            p_refund_id, p_amount, p_order.currency, 'processing', v_now + p_lease, v_now, v_now, v_now)
        ON CONFLICT DO NOTHING
        RETURNING m.* INTO v_row;
        IF NOT FOUND THEN
            RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'refund_mismatch');
        END IF;
    END IF;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (p_order.merchant, p_order.order_id, v_charge.movement_id, 'refund_started', payments.detail(p_movement => v_row), v_now);
    RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, true, NULL, NULL, NULL, v_row, v_charge)::payments.answer;
END;
$function$;

COMMENT ON FUNCTION payments.add_refund(text, text, bigint, payments.orders, payments.movements, text, text, bigint, interval) IS
'Internal: the refund that a new request asks for. p_again: the one of that number that had failed.';
