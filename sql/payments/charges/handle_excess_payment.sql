-- Handles an excess payment (p_charge): one that its order cannot take because the order is already paid, cancelled or
-- closed. If the order is paid, p_paid_by is the payment that paid it. All of p_charge is promised back, and the shop
-- gets the event payment_not_taken. The first rule that fits then applies:
--   1. Hold the payment as unverified if refunding it is unsafe. That is so in two situations:
--      - One of the two payments is not provably ours.
--      - One of the two payments may already have been refunded, in commits that the database has lost.
--   2. Hold it if it has a refund of an unknown amount.
--   3. Store an automatic refund if p_auto_refund is true and the charge has a reference (number is not null).
--      Neither payment may have been imported as paid, because only the importer's word ties it to the order.
--   4. Leave it owed, which opens second_payment if the order is paid, or paid_after_close if it is not.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.handle_excess_payment(
    p_charge      payments.movements,
    p_paid_by     payments.movements,
    p_auto_refund boolean,
    p_refunded    boolean,
    p_paid_at     timestamptz DEFAULT NULL
)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_reason text := CASE WHEN p_paid_by.movement_id IS NULL THEN 'paid_after_close' ELSE 'second_payment' END;
    v_hold   text := CASE WHEN p_refunded THEN 'refunded_at_provider' END;
    v_refund payments.movements;
BEGIN
    PERFORM payments.emit_event(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id, p_kind => 'payment_not_taken',
                                p_reference => p_charge.movement_id);
    -- If both payments may have been made before the database lost commits, open a case instead of refunding. The
    -- payment that paid the order (p_paid_by) may have a refund whose record was lost. Refunding the excess payment
    -- too would then leave the shop with no money for the order.
    IF p_charge.unmarked OR p_paid_by.unmarked OR payments.may_both_predate_loss(p_charge => p_charge, p_paid_by => p_paid_by, p_paid_at => p_paid_at) THEN
        v_hold := 'unverified_payment';
    END IF;
    PERFORM payments.open_account(
        p_merchant => p_charge.merchant, p_charge_id => p_charge.movement_id, p_hold => v_hold);
    -- p_charge.number is the charge's reference. It is null if another payment already has that reference. The
    -- provider could then refund the wrong payment, so no refund is made automatically.
    IF v_hold IS NULL AND p_auto_refund AND p_charge.number IS NOT NULL
        AND ('imported_paid' IN (p_charge.origin, p_paid_by.origin)) IS NOT TRUE
        -- Some of it may have gone back while it was held or provisional.
        AND (payments.get_account(p_merchant => p_charge.merchant, p_charge_id => p_charge.movement_id)).owed
            = p_charge.amount
    THEN
        v_refund := payments.add_automatic_refund(p_charge => p_charge, p_amount => p_charge.amount);
        PERFORM payments.write_journal(p_attempt => v_refund, p_event => 'payment_goes_back', p_detail => jsonb_build_object('why', v_reason));
    END IF;
    PERFORM payments.settle_payments(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id);
END;
$function$;

COMMENT ON FUNCTION payments.handle_excess_payment(
    payments.movements, payments.movements, boolean, boolean, timestamptz) IS
'Internal: stores the refund that the reconciler sends, or opens a case. p_paid_by: the order''s payment; null if the order is closed.
p_refunded: the provider reports a refund of p_charge. p_paid_at: when p_charge was paid, by the provider''s clock.';
