-- Reports whether an order was paid and confirmed, and has had no refusal, refund, dispute or case. Most orders are
-- like that, and their column uneventful says so.
CREATE OR REPLACE FUNCTION payments.is_plainly_paid(p_order payments.orders)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    IF p_order.status <> 'paid' OR p_order.refused_at IS NOT NULL OR p_order.withheld OR p_order.uneventful IS NOT TRUE
    THEN
        RETURN false;
    ELSIF NOT p_order.listed THEN
        RETURN true;
    END IF;
    -- A case or a held payment names a listed merchant even if its order does not exist yet, and then marks nothing.
    PERFORM 1 FROM payments.cases AS c WHERE c.merchant = p_order.merchant AND c.order_id = p_order.order_id;
    RETURN NOT FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.is_plainly_paid(payments.orders) IS
'Internal: true proves that the order is deliverable. False proves nothing.';
