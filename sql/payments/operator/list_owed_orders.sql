-- Lists the orders whose buyers are owed money. An order can appear once for each of these reasons:
--   - It is refused, and not refunded yet (is_refund_owed).
--   - It has an open case about a refund that did not reach the buyer.
--   - The provider has yet to accept the automatic refund of an extra payment.
--   - It has an open case about an extra payment of which money is known to remain. An unverified_payment does not
--     count, because it may be another system's money.
CREATE OR REPLACE FUNCTION payments.list_owed_orders()
RETURNS TABLE (merchant text, order_id text)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET jit = off
AS $function$
DECLARE
    c_extra  CONSTANT text[] := payments.list_case_kinds(p_trait => 'refundable_extra');
    v_charge payments.movements;
BEGIN
    RETURN QUERY
    SELECT r.merchant::text, r.order_id::text FROM payments.refusals AS r WHERE r.owed IS NOT FALSE
    UNION ALL
    SELECT c.merchant::text, c.order_id::text FROM payments.cases AS c
     WHERE c.resolved_at IS NULL AND c.kind COLLATE "POSIX" IN ('refund_failed', 'refund_undelivered')
    UNION ALL
    SELECT m.merchant::text, m.order_id::text FROM payments.movements AS m
     WHERE m.due_at IS NOT NULL AND m.origin = 'automatic' AND (m.status IN ('processing', 'in_doubt')) IS TRUE;

    -- This is a loop because, on Citus, a query on a shard cannot call a function that reads tables. A paid_after_close
    -- case can also be about the order's own payment.
    FOR v_charge IN
        SELECT m.*
          FROM payments.cases AS c
          JOIN LATERAL (SELECT * FROM payments.movements AS k
                         WHERE k.merchant = c.merchant AND k.movement_id = c.charge_id OFFSET 0) AS m ON true
         WHERE c.resolved_at IS NULL AND c.kind COLLATE "POSIX" = ANY (c_extra)
           AND c.detail ->> 'cause' IS DISTINCT FROM 'refunded'
           AND c.charge_id IS DISTINCT FROM (SELECT o.paid_charge_id FROM payments.orders AS o
                                              WHERE o.merchant = c.merchant AND o.order_id = c.order_id)
    LOOP
        CONTINUE WHEN (payments.sum_remainder(p_charge => v_charge)).remainder = 0;
        merchant := v_charge.merchant;
        order_id := v_charge.order_id;
        RETURN NEXT;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.list_owed_orders() IS 'Internal: the orders of the state owed in operator_orders.';
