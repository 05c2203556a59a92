-- Records that the shop will not deliver an order. That is final, and repeating it is harmless, so it needs no
-- idempotency key.
--   - All of a paid order's payment is promised, and the reconciler refunds it (claim_refusal). It takes over a debt
--     whose refund was only rejected. If money has come back, staff may be making a transfer, so they get the rest too.
--   - An unpaid order is cancelled. Unlike after a plain cancel, no payment can pay it any more (credit_payment).
--
-- Locks: the order, then its movements and stock rows, or its events.
CREATE OR REPLACE FUNCTION payments.refuse_order(p_merchant text, p_order_id text)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now     timestamptz;
    v_order   payments.orders;
    v_account payments.payment_account;
    v_refusal text := 'automatic';
BEGIN
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN 'order_unknown';
    ELSIF v_order.refused_at IS NOT NULL THEN
        -- Waits for the standby, as guard.claim does.
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> '';
        RETURN 'refused';
    END IF;
    v_now := clock_timestamp();
    UPDATE payments.orders AS o
       SET refused_at = v_now, updated_at = v_now
     WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    INSERT INTO payments.journal (merchant, order_id, event, at)
    VALUES (p_merchant, p_order_id, 'order_refused', v_now);
    IF v_order.paid_charge_id IS NULL THEN
        PERFORM payments.cancel_order(p_merchant => p_merchant, p_order_id => p_order_id);
        RETURN 'refused';
    END IF;

    -- A receiver may ship on these events without reading the order.
    UPDATE payments.outbox AS e
       SET withdrawn_at = v_now
     WHERE e.merchant = p_merchant AND e.order_id = p_order_id AND e.kind IN ('order_confirmation', 'order_deliverable')
       AND (e.delivered_at IS NULL AND e.withdrawn_at IS NULL) IS TRUE;
    PERFORM payments.open_account(p_merchant => p_merchant, p_charge_id => v_order.paid_charge_id);
    v_account := payments.get_account(p_merchant => p_merchant, p_charge_id => v_order.paid_charge_id);
    IF v_account.has_case AND v_account.hold IS NULL THEN
        PERFORM 1 FROM payments.movements AS m
          WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.of_id = v_order.paid_charge_id
            AND (m.failure_kind = 'returned' AND NOT m.superseded OR m.destination IS NOT NULL) IS TRUE;
        v_refusal := CASE WHEN FOUND THEN 'failed' ELSE v_refusal END;
        UPDATE payments.cases AS c
           SET resolved_at = v_now
         WHERE c.merchant = p_merchant AND c.case_id = v_account.case_id AND v_refusal = 'automatic'
           AND NOT c.detail ? 'day';
    END IF;
    UPDATE payments.returns AS r
       SET refusal = v_refusal, paused_until = NULL, due_at = NULL
     WHERE r.merchant = p_merchant AND r.order_id = p_order_id AND r.charge_id = v_order.paid_charge_id;
    PERFORM payments.settle_payments(p_merchant => p_merchant, p_order_id => p_order_id);
    RETURN 'refused';
END;
$function$;

COMMENT ON FUNCTION payments.refuse_order(text, text) IS
'Refuses an order for good, so that whatever the buyer has paid or will pay goes back.
Returns refused or order_unknown.';
