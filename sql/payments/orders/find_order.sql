-- Returns an order. A held payment can name an order that does not exist. The result then has only its merchant and its
-- ID, which is enough to find that payment's account.
CREATE OR REPLACE FUNCTION payments.find_order(p_merchant text, p_order_id text)
RETURNS payments.orders
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_order payments.orders;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    v_order.merchant := p_merchant;
    v_order.order_id := p_order_id;
    RETURN v_order;
END;
$function$;

COMMENT ON FUNCTION payments.find_order(text, text) IS
'Internal: an order, whose status is null if it does not exist.';
