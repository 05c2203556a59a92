-- Finds the merchants that have an order with this ID. There can be several,
-- because merchants with their own provider accounts may use the same ID.
CREATE OR REPLACE FUNCTION payments.operator_merchants(p_order_id text)
RETURNS text[]
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN ARRAY(SELECT o.merchant FROM payments.orders AS o WHERE o.order_id = p_order_id ORDER BY o.merchant);
END;
$function$;

COMMENT ON FUNCTION payments.operator_merchants(text) IS
'For operators: the merchants that have an order with this ID.';
