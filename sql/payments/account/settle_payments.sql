-- Follows every change to an order's refunds, disputes, promises, or cases that have the trait affects_account. For
-- each payment, it stores what is owed, plans the reconciler's next look, and opens or resolves the cases. It then
-- tells the shop if the order has become deliverable, because the shop may have read it while it was not.
--
-- While an import applies a charge's history, the transaction's setting payonce.imported_charge has that charge's
-- merchant, order and ID. Of that order, only this payment and the order's own are then settled, or else each row would
-- settle all rows before it again. import_order settles the others once, after its last row.
--
-- Locks: the order. Most callers have locked it already.
CREATE OR REPLACE FUNCTION payments.settle_payments(p_merchant text, p_order_id text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_order    payments.orders;
    v_account  payments.payment_account;
    v_stored   payments.returns;
    v_refund   payments.movements;
    v_withheld boolean := false;
    v_imported text[] := nullif(current_setting('payonce.imported_charge', true), '')::text[];
    v_only     text := CASE WHEN v_imported[1] = p_merchant AND v_imported[2] = p_order_id THEN v_imported[3] END;
BEGIN
    v_order := payments.lock_order(p_merchant => p_merchant, p_order_id => p_order_id);
    -- A statement may have shown a refund before its payment was reported.
    FOR v_refund IN
        SELECT m.* FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = p_order_id
           AND (m.kind = 'provisional_refund' AND m.promised IS NULL AND m.of_id = ANY (ARRAY(
                   SELECT c.movement_id FROM payments.movements AS c
                    WHERE c.merchant = p_merchant AND c.order_id = p_order_id
                      AND (c.kind = 'charge' AND c.status = 'succeeded') IS TRUE))) IS TRUE
    LOOP
        PERFORM payments.promise_return(p_refund => v_refund);
    END LOOP;

    FOR v_account IN SELECT * FROM payments.list_payments(p_order => v_order, p_only_extra => v_only) LOOP
        CONTINUE WHEN v_account.hold = 'provisional';
        IF v_account.charge_id = v_order.paid_charge_id THEN
            v_withheld := v_account.reason IS NOT NULL;
        END IF;
        IF v_account.needs_case OR v_account.excess > 0 THEN
            PERFORM payments.open_account(p_merchant => p_merchant, p_charge_id => v_account.charge_id);
        END IF;
        SELECT * INTO v_stored
          FROM payments.returns AS r
         WHERE r.merchant = p_merchant AND r.order_id = p_order_id AND r.charge_id = v_account.charge_id;
        CONTINUE WHEN NOT FOUND;
        v_stored.case_id := payments.update_account_case(
            p_order => v_order, p_account => v_account, p_stored => v_stored);
        PERFORM payments.update_excess_case(p_account => v_account, p_stored => v_stored);
        IF v_account.refunded - v_account.unrecorded >= v_account.paid THEN
            PERFORM payments.close_refunded_cases(p_stored => v_stored);
        END IF;
        IF v_account.held IS NOT NULL AND NOT v_account.needs_case THEN
            PERFORM payments.request_held_queries(p_merchant => p_merchant, p_order_id => p_order_id);
        END IF;
        v_stored.due_at := CASE WHEN v_account.is_due
                                THEN greatest(v_stored.paused_until, coalesce(v_stored.due_at, clock_timestamp())) END;
        UPDATE payments.returns AS r
           SET owed = v_account.owed, excess = v_account.excess, case_id = v_stored.case_id, due_at = v_stored.due_at,
               released = r.released AND v_account.remainder + v_account.contested + v_account.unrecorded > 0
                   AND (v_account.returned > v_account.refunded OR v_account.promised >= v_account.paid)
         WHERE r.merchant = p_merchant AND r.order_id = p_order_id AND r.charge_id = v_account.charge_id;
    END LOOP;

    UPDATE payments.orders AS o
       SET withheld = v_withheld, uneventful = false
     WHERE o.merchant = p_merchant AND o.order_id = p_order_id
       AND (o.withheld <> v_withheld OR o.uneventful IS NOT FALSE);
    IF v_order.withheld AND NOT v_withheld THEN
        -- The system that took an imported payment has confirmed its order.
        PERFORM 1 FROM payments.outbox AS e
          WHERE e.merchant = p_merchant AND e.order_id = p_order_id AND e.kind = 'order_confirmation'
         UNION ALL
         SELECT 1 FROM payments.movements AS m
          WHERE m.merchant = p_merchant AND m.movement_id = v_order.paid_charge_id AND m.origin = 'imported_paid';
        PERFORM payments.emit_event(p_merchant => p_merchant, p_order_id => p_order_id,
                                    p_kind => CASE WHEN FOUND THEN 'order_deliverable' ELSE 'order_confirmation' END);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.settle_payments(text, text) IS
'Internal: makes the stored rows of an order follow the accounts of its payments. Repeating it is harmless.';
