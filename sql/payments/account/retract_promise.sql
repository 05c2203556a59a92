-- Takes back what a refund added to its payment's promise, because it has turned out to be no decision of its own: it
-- is the lost retry of another refund, or its amount was wrong and is being corrected.
--
-- The caller has locked the order, and calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.retract_promise(p_refund payments.movements)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    UPDATE payments.returns AS r
       SET promised = greatest(r.promised - coalesce(p_refund.promised, 0), 0),
           replaced = greatest(r.replaced - coalesce(p_refund.replaced, 0), 0)
     WHERE r.merchant = p_refund.merchant AND r.order_id = p_refund.order_id AND r.charge_id = p_refund.of_id
       AND (p_refund.promised > 0 OR p_refund.replaced > 0);
    UPDATE payments.movements AS m
       SET promised = NULL, replaced = NULL
     WHERE m.merchant = p_refund.merchant AND m.movement_id = p_refund.movement_id;
END;
$function$;

COMMENT ON FUNCTION payments.retract_promise(payments.movements) IS
'Internal: undoes promise_return for this attempt.';
