-- Why an order cannot give back that much now, or null. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.refusal_of_refund(p_order payments.orders, p_amount bigint)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    -- A refund without an answer may be the same one under another key. One that is
    -- pending at the provider is known there, and holds up no other.
    RETURN (SELECT CASE WHEN bool_or(m.kind = 'refund' AND m.status IN ('processing', 'in_doubt')) THEN /* outcome */ 'refund_in_progress'
                        WHEN bool_or(m.kind = 'dispute' AND m.status IN ('pending', 'succeeded')) THEN /* outcome */ 'charge_disputed'
                        WHEN p_amount > p_order.amount - coalesce(sum(m.amount) FILTER (WHERE m.status <> 'failed'), 0)
                            THEN /* outcome */ 'refund_exceeds_capture' END
              FROM payments.movements AS m
             WHERE m.order_id = p_order.order_id AND m.of_id = p_order.paid_charge_id);
END;
$function$;

COMMENT ON FUNCTION payments.refusal_of_refund(payments.orders, bigint) IS
'Internal: the outcome of begin_refund that the other refunds and disputes of the order give.';
