-- Stores the full refund of an excess payment. The refund is due immediately, and the reconciler sends it.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.add_automatic_refund(p_charge payments.movements, p_now timestamptz)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_id     text := payments.derive_automatic_refund_id(p_charge => p_charge);
    v_refund payments.movements;
BEGIN
    INSERT INTO payments.movements AS m (
        movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, account, number, direct, amount, currency,
        origin, request_state, status, due_at, created_at, updated_at)
    VALUES (
        v_id, 'refund', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, p_charge.account, v_id,
        true, p_charge.amount, p_charge.currency, 'automatic', 'unsent', 'processing', p_now, p_now, p_now)
    RETURNING m.* INTO v_refund;
    PERFORM payments.mark_eventful(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id);
    RETURN v_refund;
END;
$function$;

COMMENT ON FUNCTION payments.add_automatic_refund(payments.movements, timestamptz) IS
'Internal: stores the full refund of an excess payment, for the reconciler to send.';
