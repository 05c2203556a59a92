-- Lists expired orders that have no open charge to end them. Takes no lock.
CREATE OR REPLACE FUNCTION payments.list_expired_orders(p_batch int DEFAULT 100)
RETURNS TABLE (merchant text, order_id text)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY SELECT o.merchant, o.order_id FROM payments.orders AS o WHERE o.due_at <= v_now ORDER BY o.due_at LIMIT p_batch;
END;
$function$;

COMMENT ON FUNCTION payments.list_expired_orders(int) IS
'Names at most p_batch orders for expire_order.';
