-- Handles a payment that its order cannot take. It emits payment_not_taken, and then applies the first rule that fits:
--   1. This payment or the one that paid the order is not provably ours, or lost commits may hide a refund of either.
--      An unverified_payment case opens.
--   2. p_auto_refund is true, and the charge has a reference (number is not null). An automatic refund is stored.
--   3. Otherwise a case opens: second_payment if the order is paid, and paid_after_close if it is not.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.handle_excess_payment(
    p_charge      payments.movements,
    p_paid_by     payments.movements,
    p_auto_refund boolean,
    p_paid_at     timestamptz DEFAULT NULL
)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_reason text := CASE WHEN p_paid_by.movement_id IS NULL THEN 'paid_after_close' ELSE 'second_payment' END;
    v_refund payments.movements;
BEGIN
    PERFORM payments.emit_event(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id, p_kind => 'payment_not_taken',
                                p_reference => p_charge.movement_id);
    -- After lost commits, the record of a refund may be missing. Suppose that the order's accepted payment (p_paid_by)
    -- was refunded in that way. Refunding this excess payment too would leave the shop with no money for the order.
    -- So if both payments may be older than the loss, a person decides.
    IF p_charge.unmarked OR p_paid_by.unmarked OR payments.may_both_predate_loss(p_charge => p_charge, p_paid_by => p_paid_by, p_paid_at => p_paid_at) THEN
        PERFORM payments.open_payment_case(p_charge => p_charge, p_kind => 'unverified_payment', p_paid_by => p_paid_by.movement_id);
    ELSIF NOT p_auto_refund OR p_charge.number IS NULL THEN
        -- A charge whose number is null shares its reference with another payment. It is not refunded automatically,
        -- because the refund could return that other payment.
        PERFORM payments.open_payment_case(p_charge => p_charge, p_kind => v_reason, p_paid_by => p_paid_by.movement_id);
    ELSE
        v_refund := payments.add_automatic_refund(p_charge => p_charge, p_now => v_now);
        PERFORM payments.write_journal(p_attempt => v_refund, p_event => 'payment_goes_back', p_detail => jsonb_build_object('why', v_reason));
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.handle_excess_payment(payments.movements, payments.movements, boolean, timestamptz) IS
'Internal: stores the refund that the reconciler sends, or opens a case. p_paid_by: the order''s payment; null if the order is closed.
p_paid_at: when p_charge was paid, by the provider''s clock.';
