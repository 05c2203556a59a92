-- Returns an order as get_order does, with its payment_status. It is a function of its own, because only a migration
-- could add an attribute to payments.order_state. It is STABLE, so that it reads the order and its charges in one
-- snapshot.
CREATE OR REPLACE FUNCTION payments.read_order(p_merchant text, p_order_id text)
RETURNS SETOF jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_order  payments.orders;
    v_state  payments.order_state;
    v_status text := 'paid';
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id AND o.merchant = p_merchant;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    v_state := payments.build_order_state(p_order => v_order);
    IF NOT v_state.deliverable THEN
        v_status := payments.decide_payment_status(p_order => v_order);
    END IF;
    RETURN NEXT to_jsonb(v_state) || jsonb_build_object('payment_status', v_status);
    IF current_setting('synchronous_standby_names') <> ''
        AND (v_order.status NOT IN ('pending', 'processing') OR v_status IN ('refunding', 'refunded', 'resolved'))
    THEN
        PERFORM pg_logical_emit_message(true, 'payonce', ''); -- Waits for the standby, as guard.claim does.
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.read_order(text, text) IS
'The attributes of payments.order_state, and payment_status; no row if the merchant has no such order.';
