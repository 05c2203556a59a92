-- Locks an order, and returns it as find_order does. If the order does not exist, its held payments are locked instead.
CREATE OR REPLACE FUNCTION payments.lock_order(p_merchant text, p_order_id text)
RETURNS payments.orders
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_order payments.orders;
BEGIN
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF FOUND THEN
        RETURN v_order;
    END IF;
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND (m.held IS NOT NULL) IS TRUE
      ORDER BY m.movement_id FOR NO KEY UPDATE;
    RETURN payments.find_order(p_merchant => p_merchant, p_order_id => p_order_id);
END;
$function$;

COMMENT ON FUNCTION payments.lock_order(text, text) IS
'Internal: serializes the changes to an order''s payments, also if the order is unknown.';
