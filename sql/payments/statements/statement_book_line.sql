-- Stores the provisional movement of one statement line. A file is not signed, so the movement pays no order, ends no
-- request and sends no event. A refund or chargeback is left out if its payment is unknown or has another currency.
--
-- Locks: the order. The caller calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.statement_book_line(p_line payments.statement_lines)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_key      text := coalesce(p_line.case_key, p_line.line_id)::text;
    v_evidence payments.evidence := payments.statement_describe_line(p_line => p_line);
    v_match    payments.match := payments.statement_find_attempt(p_line => p_line);
    v_charge   payments.movements := CASE WHEN v_match.outcome <> 'foreign' THEN v_match.charge END;
    v_held     payments.movements := payments.find_held_payment(p_evidence => v_evidence, p_request => v_charge);
    v_row      payments.movements;
BEGIN
    v_evidence.provisional_id := payments.derive_provisional_id(p_day => p_line.day, p_key => v_key);
    v_row := CASE WHEN v_held.movement_id IS NOT NULL AND p_line.kind <> 'payment' THEN v_held ELSE v_charge END;
    IF v_row.movement_id IS NOT NULL THEN
        PERFORM payments.lock_order(p_merchant => v_row.merchant, p_order_id => v_row.order_id);
    END IF;
    IF p_line.kind = 'payment' THEN
        v_evidence.order_id := coalesce(nullif(p_line.order_id, ''), v_evidence.number, v_evidence.trade_no, v_key);
        RETURN payments.book_payment(p_evidence => v_evidence, p_request => v_charge, p_cause => p_line.difference);
    END IF;
    v_charge := v_row;
    -- A webhook may have reported the refund since the line was matched.
    IF (v_charge.currency = p_line.currency) IS NOT TRUE OR p_line.kind = 'refund' AND p_line.movement_id IS NULL
        AND ((payments.statement_find_attempt(p_line => p_line)).refund).movement_id IS NOT NULL
    THEN
        RETURN NULL;
    END IF;

    v_row.kind := CASE WHEN p_line.kind = 'refund' THEN 'provisional_refund' ELSE 'provisional_dispute' END
                  || CASE WHEN p_line.amount > 0 THEN '_reversal' ELSE '' END;
    v_row.status := CASE WHEN v_row.kind = 'provisional_dispute' AND (payments.statement_find_case(
        p_account => p_line.account, p_kind => 'disputed', p_order_id => p_line.order_id,
        p_event_key => v_key)).resolved_by IS NULL THEN 'pending' ELSE 'succeeded' END;
    INSERT INTO payments.movements AS m (
        movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, account, direct, amount,
        currency, status, origin, named_id, reported_number, paid_at, created_at, updated_at)
    VALUES (
        v_evidence.provisional_id, v_row.kind, v_charge.order_id, v_charge.movement_id, v_charge.merchant, '', 0,
        p_line.provider, p_line.account, false, abs(p_line.amount), p_line.currency, v_row.status, 'external',
        CASE WHEN p_line.kind = 'refund' THEN p_line.movement_id END,
        coalesce(v_evidence.refund_number, v_evidence.refund_trade_no), p_line.at, p_line.at, v_now)
    RETURNING m.* INTO v_row;
    IF v_row.kind = 'provisional_refund' AND v_charge.kind = 'charge' AND v_charge.status = 'succeeded' THEN
        PERFORM payments.promise_return(p_refund => v_row);
    END IF;
    -- The fast path of finish_attempt would confirm the order without looking at this row.
    UPDATE payments.orders AS o
       SET fast_path = false
     WHERE o.merchant = v_row.merchant AND o.order_id = v_row.order_id AND o.paid_charge_id IS NULL;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.statement_book_line(payments.statement_lines) IS
'Internal: returns the movement that shows the money of a line, or null.';
