-- Returns the failed refunds of a payment that a program may repeat without asking anybody, the largest first. There
-- are none if staff would be told anything but to refund again, or if the buyer may have been repaid without a record.
CREATE OR REPLACE FUNCTION payments.list_repeatable_refunds(
    p_order   payments.orders,
    p_charge  payments.movements,
    p_account payments.payment_account
)
RETURNS SETOF payments.movements
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_refund payments.movements;
BEGIN
    -- The API refunds only an order's own payment, and a refused order is for payonce or staff.
    IF p_charge.movement_id IS DISTINCT FROM p_order.paid_charge_id OR p_order.refused_at IS NOT NULL
        OR p_account.owed > p_account.refundable
    THEN
        RETURN;
    ELSIF p_account.has_case AND payments.describe_case_state(
        p_merchant => p_order.merchant, p_case_id => p_account.case_id, p_version => '')
        ->> 'action' IS DISTINCT FROM 'refund_again'
    THEN
        RETURN;
    ELSIF payments.may_have_lost_repayment(p_charge => p_charge, p_opened_at => p_charge.created_at) THEN
        RETURN;
    END IF;
    -- Repeating a refund that has no promise would make a new debt, and pay only that.
    FOR v_refund IN
        SELECT m.* FROM payments.movements AS m
          JOIN payments.returns AS r ON r.merchant = m.merchant AND r.order_id = m.order_id
         WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id
           AND (r.charge_id = m.of_id AND m.of_id = p_charge.movement_id AND m.kind = 'refund' AND m.origin = 'client'
                AND m.status = 'failed' AND NOT m.superseded AND m.failure_code IS DISTINCT FROM 'field_invalid'
                AND array_position(r.unpromised, coalesce(m.retry_of, m.movement_id)::text) IS NULL) IS TRUE
         ORDER BY m.amount DESC, coalesce(m.retry_of, m.movement_id)
    LOOP
        IF payments.is_refund_covered(p_refund => v_refund) AND payments.list_later_refunds(
            p_failed => v_refund, p_refund_id => coalesce(v_refund.retry_of, v_refund.movement_id)) IS NULL
        THEN
            RETURN NEXT v_refund;
        END IF;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.list_repeatable_refunds(payments.orders, payments.movements, payments.payment_account) IS
'Internal: each of these refunds is still owed in full, but together they may exceed the debt.';
