-- What follows from a payment. The first one pays the order; money that the order
-- cannot take goes back by itself, or a person decides.
--
-- Locks: stock. The caller has locked the order and the charge.
CREATE OR REPLACE FUNCTION payments.charge_paid(p_charge payments.movements, p_give_back boolean)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_order  payments.orders;
    v_paid   payments.movements;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_charge.order_id;
    IF v_order.paid_charge_id IS NOT NULL THEN
        SELECT * INTO STRICT v_paid
          FROM payments.movements AS m WHERE m.order_id = p_charge.order_id AND m.movement_id = v_order.paid_charge_id;
        -- In schema version 3 two charges could be one trade at their provider.
        IF v_paid.provider <> p_charge.provider OR v_paid.number IS NOT NULL OR p_charge.number IS NOT NULL
            OR NOT coalesce(nullif(p_charge.trade_no, '') = nullif(v_paid.trade_no, ''), p_charge.attempt = v_paid.attempt)
        THEN
            PERFORM payments.not_taken(p_charge => p_charge, p_why => 'second_payment', p_paid_by => v_paid.movement_id,
                                       p_give_back => p_give_back);
        END IF;
        RETURN;
    ELSIF v_order.status = 'closed' AND p_give_back THEN
        PERFORM payments.not_taken(p_charge => p_charge, p_why => 'paid_after_close', p_paid_by => NULL, p_give_back => true);
        RETURN;
    END IF;

    UPDATE payments.orders AS o
       SET status = 'paid', paid_charge_id = p_charge.movement_id, open_charge_id = NULL, plain = false, due_at = NULL, updated_at = v_now
     WHERE o.order_id = p_charge.order_id;
    PERFORM payments.emit_event(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id, p_kind => 'order_confirmation');
    -- The buyer may have another page open: it is closed now and not in hours.
    UPDATE payments.movements AS m
       SET due_at = v_now
     WHERE m.order_id = p_charge.order_id AND m.kind = 'charge' AND m.status = 'pending';
    IF v_order.status = 'closed' THEN
        PERFORM payments.open_case(p_merchant => p_charge.merchant, p_kind => 'paid_after_close', p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
                                   p_event_key => p_charge.movement_id, p_detail => '{}');
    END IF;
    IF EXISTS (SELECT FROM payments.order_items AS i WHERE i.order_id = p_charge.order_id)
        AND NOT payments.take_stock(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id)
    THEN
        PERFORM payments.open_case(p_merchant => p_charge.merchant, p_kind => 'oversold', p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
                                   p_event_key => p_charge.movement_id, p_detail => '{}');
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.charge_paid(payments.movements, boolean) IS 'Internal: pays the order of a charge that has succeeded.';
