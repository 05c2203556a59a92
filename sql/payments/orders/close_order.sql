-- Closes an order that was cancelled or whose time is over, once nobody can pay its
-- charges any more. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.close_order(p_order_id text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE payments.orders AS o
       SET status = 'closed', open_charge_id = NULL, plain = false, due_at = NULL, updated_at = v_now
     WHERE o.order_id = p_order_id
       AND o.status IN ('pending', 'processing')
       AND (o.cancelled_at IS NOT NULL OR o.expires_at <= v_now)
       AND NOT EXISTS (SELECT FROM payments.movements AS m
                        WHERE m.order_id = p_order_id AND m.kind = 'charge' AND m.status IN ('processing', 'pending', 'in_doubt'));
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    INSERT INTO payments.journal (merchant, order_id, event, at) VALUES ((SELECT x.merchant FROM payments.orders AS x WHERE x.order_id = p_order_id), p_order_id, 'order_closed', v_now);
    PERFORM payments.emit_event(p_merchant => (SELECT x.merchant FROM payments.orders AS x WHERE x.order_id = p_order_id), p_order_id => p_order_id, p_kind => 'order_closed');
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.close_order(text) IS 'Internal: ends an order that is over and has no charge that can be paid.';
