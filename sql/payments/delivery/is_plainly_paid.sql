-- Reports whether an order was paid and confirmed, and has had no refusal, refund, dispute or case. Most orders are
-- like that, and their column uneventful says so. For an order of an earlier release, this takes a fraction of the
-- look-ups that describe_hold needs.
CREATE OR REPLACE FUNCTION payments.is_plainly_paid(p_order payments.orders)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    IF p_order.status <> 'paid' OR p_order.refused_at IS NOT NULL OR p_order.withheld THEN
        RETURN false;
    ELSIF p_order.uneventful AND NOT p_order.listed THEN
        RETURN true;
    ELSIF p_order.uneventful THEN
        -- A statement's case names a listed merchant even if its order does not exist yet, and then marks nothing.
        PERFORM 1 FROM payments.cases AS c WHERE c.merchant = p_order.merchant AND c.order_id = p_order.order_id;
        RETURN NOT FOUND;
    END IF;
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id AND m.of_id = p_order.paid_charge_id;
    IF FOUND THEN
        RETURN false;
    END IF;
    PERFORM 1 FROM payments.cases AS c WHERE c.merchant = p_order.merchant AND c.order_id = p_order.order_id;
    IF FOUND OR p_order.fast_path THEN -- The fast path of finish_attempt always confirms.
        RETURN NOT FOUND;
    END IF;
    PERFORM 1 FROM payments.outbox AS e
      WHERE e.merchant = p_order.merchant AND e.order_id = p_order.order_id AND e.kind = 'order_confirmation';
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.is_plainly_paid(payments.orders) IS
'Internal: true proves that the order is deliverable. False proves nothing.';
