-- Returns the account of each payment of an order, the order's own first. Call it from PL/pgSQL, not from a query on a
-- table, because Citus allows no query inside another.
CREATE OR REPLACE FUNCTION payments.list_payments(p_order payments.orders, p_only_extra text DEFAULT NULL)
RETURNS SETOF payments.payment_account
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_charge payments.movements;
BEGIN
    FOR v_charge IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id
           AND (m.kind IN ('charge', 'provisional_charge') AND m.status = 'succeeded'
                AND (p_only_extra IS NULL OR m.movement_id IN (p_only_extra, p_order.paid_charge_id))) IS TRUE
         ORDER BY m.movement_id = p_order.paid_charge_id DESC, m.created_at
    LOOP
        RETURN NEXT payments.describe_payment(p_order => p_order, p_charge => v_charge);
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.list_payments(payments.orders, text) IS
'Internal: describe_payment for each payment of an order, including the held and the provisional ones.
p_only_extra: if given, only this payment is listed beside the order''s own.';
