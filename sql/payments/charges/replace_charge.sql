-- Goes on after close_first: ends the charge that the buyer left, and starts the new one.
--
-- Locks: the key, the order, its movements, stock.
CREATE OR REPLACE FUNCTION payments.replace_charge(
    p_scope     text,
    p_key       text,
    p_fence     bigint,
    p_order_id  text,
    p_old_id    text,
    p_closed    text,
    p_trade_no  text,
    p_charge_id text,
    p_provider  text,
    p_method    text,
    p_terms     text,
    p_number    text,
    p_spare     text,
    p_give_back boolean DEFAULT false,
    p_lease     interval DEFAULT '60 seconds',
    p_checkout  interval DEFAULT NULL
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now   timestamptz;
    v_order payments.orders;
    v_row   payments.movements;
BEGIN
    IF p_closed IS NULL OR p_closed NOT IN ('closed', 'succeeded', 'open') THEN
        RAISE EXCEPTION 'p_closed must be closed, succeeded or open' USING ERRCODE = 'IK101';
    END IF;
    IF NOT guard.extend(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_lease => p_lease) THEN
        RETURN ROW('conflict', NULL, false, NULL, NULL, NULL, 1000, NULL, NULL, NULL, NULL, NULL, NULL)::payments.answer;
    END IF;
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    IF v_order.open_charge_id = p_charge_id THEN
        -- The answer to the same call was lost.
        SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = p_charge_id;
        RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, true, NULL, NULL, v_order.expires_at, v_row, NULL)::payments.answer;
    END IF;
    v_now := clock_timestamp();
    IF p_closed = 'open' THEN
        -- Both can be paid for a while. The reconciler goes on closing the old one.
        UPDATE payments.movements AS m SET due_at = v_now
         WHERE m.order_id = p_order_id AND m.movement_id = p_old_id AND m.status = 'pending';
    ELSE
        PERFORM payments.advance(
            p_order_id => p_order_id, p_movement_id => p_old_id,
            p_status => CASE WHEN p_closed = 'closed' THEN 'failed' ELSE p_closed END,
            p_failure_kind => CASE WHEN p_closed = 'closed' THEN 'closed' END,
            p_trade_no => p_trade_no, p_code => CASE WHEN p_closed = 'closed' THEN 'replaced' END, p_give_back => p_give_back);
        SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_order_id;
    END IF;

    IF v_order.paid_charge_id IS NOT NULL THEN
        SELECT * INTO v_row FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = v_order.paid_charge_id;
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'order_paid', p_movement => v_row);
    ELSIF v_order.status = 'closed' OR v_order.cancelled_at IS NOT NULL THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'order_closed');
    ELSIF v_order.open_charge_id <> p_old_id THEN
        -- Another request was faster with a charge of its own.
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'charge_in_progress');
    END IF;
    RETURN payments.add_charge(
        p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_order => v_order, p_charge_id => p_charge_id,
        p_provider => p_provider, p_method => p_method, p_terms => p_terms, p_number => p_number, p_spare => p_spare,
        p_lease => p_lease, p_checkout => p_checkout);
END;
$function$;

COMMENT ON FUNCTION payments.replace_charge(text, text, bigint, text, text, text, text, text, text, text, text, text, text, boolean, interval, interval) IS
'Starts a charge in place of p_old_id, after begin_charge said close_first. p_closed is what became of that at its provider:
closed (nobody can pay it any more), succeeded (it was paid meanwhile) or open (it could not be closed yet). Outcomes: claimed,
order_paid, order_closed, out_of_stock, charge_in_progress as in begin_charge; conflict: another holder has the key.';
