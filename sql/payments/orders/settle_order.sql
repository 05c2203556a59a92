-- Updates an unpaid order after its charges have changed:
--   - An order without an open charge becomes pending again.
--   - The order's stock is released once no charge needs it and any reservation (reserved_until) has ended.
--   - A cancelled or expired order closes once none of its charges can be paid.
--
-- Locks: the order's stock rows. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.settle_order(p_merchant text, p_order_id text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now        timestamptz := clock_timestamp();
    v_order      payments.orders;
    v_unresolved text[];
    v_blocked    boolean;
    v_kept_until timestamptz;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    IF v_order.status NOT IN ('pending', 'processing') THEN
        RETURN false;
    END IF;
    SELECT array_agg(m.movement_id), bool_or(payments.blocks_order(p_charge => ROW(m.*))) INTO v_unresolved, v_blocked
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.kind = 'charge' AND m.status IN ('processing', 'pending', 'in_doubt');
    v_kept_until := CASE WHEN v_order.reserved_until > v_now AND v_order.cancelled_at IS NULL AND coalesce(v_order.expires_at > v_now, true)
                         THEN v_order.reserved_until END;
    IF v_unresolved IS NULL AND v_kept_until IS NULL OR v_order.cancelled_at IS NOT NULL AND NOT v_blocked THEN
        PERFORM payments.release_stock(p_merchant => p_merchant, p_order_id => p_order_id);
    END IF;

    IF v_unresolved IS NULL AND (v_order.cancelled_at IS NOT NULL OR v_order.expires_at <= v_now) THEN
        UPDATE payments.orders AS o
           SET status = 'closed', open_charge_id = NULL, fast_path = false, due_at = NULL, updated_at = v_now,
               lane = regexp_replace(o.lane, '^[a-z_]+', 'closed')
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
        INSERT INTO payments.journal (merchant, order_id, event, at) VALUES (p_merchant, p_order_id, 'order_closed', v_now);
        PERFORM payments.emit_event(p_merchant => p_merchant, p_order_id => p_order_id, p_kind => 'order_closed');
        RETURN true;
    ELSIF (v_order.status = 'processing' OR v_kept_until IS NOT NULL) AND (v_order.open_charge_id = ANY (v_unresolved)) IS NOT TRUE THEN
        UPDATE payments.orders AS o
           SET status = 'pending', open_charge_id = NULL, fast_path = false, due_at = least(o.expires_at, v_kept_until),
               updated_at = v_now, lane = regexp_replace(o.lane, '^[a-z_]+', 'pending')
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    END IF;
    RETURN false;
END;
$function$;

COMMENT ON FUNCTION payments.settle_order(text, text) IS
'Internal: updates an unpaid order and its stock. True: this call closed it.';
