-- Money that its order cannot take, since it is paid already or closed: stores the
-- refund that the reconciler sends, or puts the payment before a person.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.not_taken(p_charge payments.movements, p_why text, p_paid_by text, p_give_back boolean)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_id  text := 'rf_' || replace(gen_random_uuid()::text, '-', '');
BEGIN
    PERFORM payments.emit_event(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id, p_kind => 'payment_not_taken', p_reference => p_charge.movement_id);
    -- A payment without a number of its own cannot be told from the one beside it.
    IF NOT p_give_back OR p_charge.number IS NULL THEN
        PERFORM payments.open_case(
            p_merchant => p_charge.merchant, p_kind => p_why, p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
            p_event_key => p_charge.movement_id,
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'provider', p_charge.provider, 'trade_no', p_charge.trade_no, 'amount', p_charge.amount, 'paid_by', p_paid_by)));
        RETURN;
    END IF;
    INSERT INTO payments.movements (
        movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, due_at,
        created_at, updated_at)
    VALUES (
        v_id, 'refund', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, v_id, p_charge.amount,
        p_charge.currency, 'processing', v_now, v_now, v_now);
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (p_charge.merchant, p_charge.order_id, p_charge.movement_id, 'payment_goes_back',
            jsonb_build_object('refund_id', v_id, 'amount', p_charge.amount, 'why', p_why), v_now);
END;
$function$;

COMMENT ON FUNCTION payments.not_taken(payments.movements, text, text, boolean) IS
'Internal: gives a payment back that pays nothing, or opens a case of kind p_why: second_payment or paid_after_close.';
