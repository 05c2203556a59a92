-- Closes an expired order. It also releases the stock of an order whose buyer began to change the payment method but
-- never started the new charge.
--
-- Locks: the order, then its stock rows. If another transaction has locked the order, the function does nothing and
-- returns null.
CREATE OR REPLACE FUNCTION payments.expire_order(p_merchant text, p_order_id text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.due_at <= v_now FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    -- Clear the due_at of an expired order, so that list_expired_orders stops listing it. An unresolved charge may
    -- still keep the order open. The reconciler keeps querying that charge, and the order closes when it has a result.
    UPDATE payments.orders AS o SET due_at = CASE WHEN o.expires_at > v_now THEN o.expires_at END
     WHERE o.merchant = p_merchant AND o.order_id = p_order_id;
    RETURN payments.settle_order(p_merchant => p_merchant, p_order_id => p_order_id);
END;
$function$;

COMMENT ON FUNCTION payments.expire_order(text, text) IS
'Closes an order that list_expired_orders named. False: one of its charges is unresolved. Null: another transaction has it.';
