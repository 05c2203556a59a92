-- Stores one charge that another system made, or applies the provider's new report to one that is stored already.
--
-- The caller holds the advisory locks, and rolls everything back unless the outcome is imported. Otherwise it
-- calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.import_one_charge(
    p_merchant text,
    p_order_id text,
    p_row      payments.import_row,
    p_checkout interval
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_row      payments.import_row := p_row;
    v_report   payments.evidence := p_row.report;
    v_is_paid  boolean := v_report.result = 'succeeded';
    v_conflict text;
    v_is_fixed boolean;
    v_order    payments.orders;
    v_known    payments.movements;
    v_held     payments.movements;
    v_charge   payments.movements;
BEGIN
    v_report.account := coalesce(v_report.account, '');
    v_row.report := v_report;
    IF v_report.mark ~ '^ch_[0-9a-f]{32}$' THEN
        RETURN 'marked';
    ELSIF NOT (v_is_paid OR p_row.accepts_unpaid IS TRUE) THEN
        RETURN 'not_paid';
    END IF;
    INSERT INTO payments.orders (
        order_id, merchant, listed, amount, currency, status, lane, uneventful, created_at, updated_at)
    VALUES (p_order_id, p_merchant, v_report.account <> '', p_row.amount, p_row.currency, 'pending', 'pending', true,
            least(v_report.paid_at, v_now), v_now)
    ON CONFLICT DO NOTHING;
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    v_conflict := CASE WHEN NOT FOUND THEN 'order_taken' ELSE payments.find_import_conflict(
        p_merchant => p_merchant, p_order_id => p_order_id, p_row => v_row) END;
    IF v_conflict IS NOT NULL THEN
        RETURN v_conflict;
    END IF;

    v_known := payments.find_charge(p_evidence => v_report);
    v_held := payments.find_imported_hold(p_row => v_row, p_known => v_known);
    v_is_fixed := payments.has_fixed_price(p_order => v_order);
    IF v_known.status = 'succeeded' AND (v_known.amount, v_known.currency) <> (p_row.amount, p_row.currency)
        OR v_held.held = 'amount_mismatch'
           AND (v_held.amount_unknown OR (v_held.amount, v_held.currency) <> (p_row.amount, p_row.currency))
    THEN
        RETURN 'stored_otherwise';
    ELSIF v_is_fixed AND (v_order.amount, v_order.currency) <> (p_row.amount, p_row.currency)
        AND (v_held.held = 'amount_mismatch'
             OR (v_known.amount, v_known.currency) IS DISTINCT FROM (p_row.amount, p_row.currency))
    THEN
        RETURN 'order_mismatch';
    END IF;

    v_charge := payments.store_imported_charge(
        p_order => v_order, p_row => v_row, p_known => v_known, p_checkout => p_checkout);
    IF v_charge.origin = 'client' AND v_charge.status <> 'succeeded' THEN
        RETURN 'imported'; -- payonce has sent this reference itself, and is waiting for its result.
    ELSIF v_is_paid AND v_charge.status <> 'succeeded' AND (CASE WHEN v_held.merchant = p_merchant
        THEN v_held.held = 'amount_mismatch' ELSE v_held.movement_id IS NOT NULL AND v_held.named_id IS NULL END)
    THEN
        -- This row corrects the amount of a charge that the buyer has paid, or says whose an unproven payment is. No
        -- report could do either, so hold_payment would leave these payments held.
        PERFORM payments.lock_order(p_merchant => v_held.merchant, p_order_id => v_held.order_id);
        PERFORM payments.take_over_payment(p_held => v_held, p_charge => v_charge);
    END IF;
    IF v_charge.origin = 'imported_paid' AND NOT v_is_fixed THEN
        -- The order has expired only because this payment was imported later than its other charges.
        UPDATE payments.orders AS o
           SET status = 'pending'
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.status = 'closed'
           AND v_charge.status <> 'succeeded';
    END IF;
    -- settle_payments explains this setting.
    PERFORM set_config('payonce.imported_charge', ARRAY[p_merchant, p_order_id, v_charge.movement_id]::text, true);
    v_charge := payments.import_history(p_charge => v_charge, p_row => v_row);
    PERFORM set_config('payonce.imported_charge', '', true);
    RETURN CASE WHEN v_is_paid AND (v_charge.status <> 'succeeded' OR v_charge.trade_no <> v_report.trade_no)
                THEN 'not_booked' ELSE 'imported' END;
END;
$function$;

COMMENT ON FUNCTION payments.import_one_charge(text, text, payments.import_row, interval) IS
'Internal: returns imported, or why the row cannot be stored:
  marked            a payonce made the charge.
  not_paid          it is not paid, and the row does not accept that.
  order_taken       the order ID is another merchant''s.
  number_taken      the charge is stored for another order.
  other_merchant    it is stored for another merchant, or has that merchant''s prefix.
  stored_otherwise  its payment is stored with another amount.
  order_mismatch    the order has another price, which is fixed.
  not_booked        the provider reports a payment, but the rules of booking did not apply it to this charge.';
