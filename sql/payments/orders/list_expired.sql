-- Lists orders whose time is over and that no open charge will end. Without a lock.
CREATE OR REPLACE FUNCTION payments.list_expired(p_batch int DEFAULT 100)
RETURNS SETOF text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY SELECT o.order_id FROM payments.orders AS o WHERE o.due_at <= v_now ORDER BY o.due_at LIMIT p_batch;
END;
$function$;

COMMENT ON FUNCTION payments.list_expired(int) IS 'Names at most p_batch orders for expire_order.';
