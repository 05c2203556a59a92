-- Makes is_plainly_paid reject an order from now on. Whatever stores a refund or dispute must call this function or
-- review_delivery in the same transaction.
CREATE OR REPLACE FUNCTION payments.mark_eventful(p_merchant text, p_order_id text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    UPDATE payments.orders AS o SET uneventful = false
     WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.uneventful;
END;
$function$;

COMMENT ON FUNCTION payments.mark_eventful(text, text) IS 'Internal: clears orders.uneventful of a locked order.';
