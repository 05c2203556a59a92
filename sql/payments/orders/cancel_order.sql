-- Ends an order for its merchant. Asking again is harmless, so that it needs no key.
-- Locks: the order, its movements.
CREATE OR REPLACE FUNCTION payments.cancel_order(p_merchant text, p_order_id text)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_order payments.orders;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id AND o.merchant = p_merchant FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN 'order_unknown';
    ELSIF v_order.paid_charge_id IS NOT NULL THEN
        RETURN 'order_paid';
    ELSIF v_order.status = 'closed' THEN
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> ''; -- see guard.claim
        RETURN 'closed';
    END IF;
    UPDATE payments.orders AS o
       SET cancelled_at = coalesce(o.cancelled_at, v_now), plain = false, updated_at = v_now
     WHERE o.order_id = p_order_id;
    IF v_order.cancelled_at IS NULL THEN
        INSERT INTO payments.journal (merchant, order_id, event, at) VALUES (p_merchant, p_order_id, 'order_cancelled', v_now);
    END IF;
    IF payments.close_order(p_order_id => p_order_id) THEN
        RETURN 'closed';
    END IF;
    -- The reconciler closes its charges at their providers now.
    UPDATE payments.movements AS m SET due_at = v_now WHERE m.order_id = p_order_id AND m.kind = 'charge' AND m.status = 'pending';
    RETURN 'closing';
END;
$function$;

COMMENT ON FUNCTION payments.cancel_order(text, text) IS
'Cancels an order: closed; closing, its charges are being closed at their providers first, and one that is paid meanwhile pays it;
order_paid, refund it instead; order_unknown.';
