-- What follows when a charge has ended unpaid: its order stays open for another try,
-- until its time is over.
--
-- Locks: stock. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.charge_failed(p_charge payments.movements)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF NOT EXISTS (SELECT FROM payments.movements AS c
                    WHERE c.order_id = p_charge.order_id AND c.kind = 'charge' AND c.status IN ('processing', 'pending', 'in_doubt')) THEN
        PERFORM payments.give_back_stock(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id);
    END IF;
    UPDATE payments.orders AS o
       SET status = 'pending', open_charge_id = NULL, plain = false, due_at = o.expires_at, updated_at = v_now
     WHERE o.order_id = p_charge.order_id AND o.open_charge_id = p_charge.movement_id;
    PERFORM payments.close_order(p_order_id => p_charge.order_id);
END;
$function$;

COMMENT ON FUNCTION payments.charge_failed(payments.movements) IS 'Internal: frees the order of a charge that nobody can pay any more.';
