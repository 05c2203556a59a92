-- Reports whether staff have yet to decide about a payment of this order that is held. With p_if_paid, only a payment
-- counts with which the buyer may have paid the order already: an earlier payment, or a direct debit.
CREATE OR REPLACE FUNCTION payments.awaits_review(p_order payments.orders, p_if_paid boolean)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_payment payments.movements;
    v_account payments.payment_account;
BEGIN
    FOR v_payment IN
        SELECT m.* FROM payments.movements AS m
          JOIN payments.movements AS request ON request.merchant = m.merchant AND request.movement_id = m.named_id
         WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id AND request.merchant = p_order.merchant
           AND (m.kind = 'charge' AND m.held IS NOT NULL
                AND (NOT p_if_paid OR m.held = 'earlier_payment' OR request.direct)) IS TRUE
    LOOP
        v_account := payments.describe_payment(p_order => p_order, p_charge => v_payment);
        -- An open dispute has not returned the money yet, because the merchant may win it.
        IF v_account.needs_case OR v_account.has_case AND v_account.contested > 0 THEN
            RETURN true;
        END IF;
    END LOOP;
    RETURN false;
END;
$function$;

COMMENT ON FUNCTION payments.awaits_review(payments.orders, boolean) IS
'Internal: whether a payment that did not match one of the order''s requests still needs a person.';
