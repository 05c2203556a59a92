-- Follows every change to an order's refunds, disputes or cases that decide_delivery reads:
--   - If the order has become deliverable again, the shop gets the event order_deliverable. The shop may have read the
--     order while it was not, and would otherwise never ship it.
--   - If the order is refused, the reconciler looks at its refund again.
--   - If the order is held, staff get a case (review_hold).
--
-- Locks: the order, then its refusal. Most callers have locked the order already.
CREATE OR REPLACE FUNCTION payments.review_delivery(p_merchant text, p_order_id text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_order    payments.orders;
    v_refusal  payments.refusals;
    v_withheld boolean;
BEGIN
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF v_order.uneventful THEN
        PERFORM payments.mark_eventful(p_merchant => p_merchant, p_order_id => p_order_id);
    END IF;
    IF v_order.paid_charge_id IS NULL THEN
        RETURN;
    ELSIF v_order.refused_at IS NOT NULL THEN
        SELECT * INTO v_refusal FROM payments.refusals AS r WHERE r.merchant = p_merchant AND r.order_id = p_order_id;
        v_refusal.owed := payments.is_refund_owed(p_order => v_order, p_refusal => v_refusal);
        UPDATE payments.refusals AS r
           SET due_at = coalesce(r.due_at, greatest(r.paused_until, v_now)), owed = v_refusal.owed
         WHERE r.merchant = p_merchant AND r.order_id = p_order_id;
        RETURN;
    END IF;
    v_withheld := (payments.decide_delivery(p_order => v_order)).reason IS NOT NULL;
    IF v_withheld <> v_order.withheld THEN
        UPDATE payments.orders AS o SET withheld = v_withheld WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
        IF NOT v_withheld THEN
            PERFORM payments.emit_event(
                p_merchant => p_merchant, p_order_id => p_order_id, p_kind => 'order_deliverable');
        END IF;
    END IF;
    -- This comes last, because opening a case calls this function again.
    IF v_withheld OR v_order.withheld THEN
        PERFORM payments.review_hold(p_order => v_order);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.review_delivery(text, text) IS
'Internal: sends order_deliverable if the order has become deliverable again, makes a waiting refusal due, and keeps
the case order_held up to date.';
