-- Closes an order whose time is over. It waits for nobody.
-- Locks: the order, where it is free.
CREATE OR REPLACE FUNCTION payments.expire_order(p_order_id text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    PERFORM FROM payments.orders AS o WHERE o.order_id = p_order_id AND o.due_at <= v_now FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    -- An open charge has a timer of its own, and closes the order when it ends.
    UPDATE payments.orders AS o SET due_at = NULL WHERE o.order_id = p_order_id;
    RETURN payments.close_order(p_order_id => p_order_id);
END;
$function$;

COMMENT ON FUNCTION payments.expire_order(text) IS
'Closes an order that list_expired named; false: somebody is at it, or a charge of it is still open.';
