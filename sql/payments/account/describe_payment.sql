-- Derives the account of a succeeded charge. Whether its order is deliverable, what the buyer is told, what is owed
-- and which case is open all follow from it. settle_payments stores what others must find by an index.
--
--   owed = promised - returned - written off - what is on its way to the buyer
--
-- An open dispute counts as on its way. An undelivered refund does not, and neither does an automatic refund that the
-- provider has yet to accept. Under a hold, a person must look first, so the amount is unknown and owed is 0.
CREATE OR REPLACE FUNCTION payments.describe_payment(p_order payments.orders, p_charge payments.movements)
RETURNS payments.payment_account
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_holding    CONSTANT text[] := payments.list_case_kinds(p_trait => 'holds_delivery');
    v_account    payments.payment_account := payments.sum_returns(p_charge => p_charge);
    v_is_own     boolean := p_charge.movement_id = p_order.paid_charge_id IS TRUE;
    v_waiting    bigint := v_account.stranded;
    v_stored     payments.returns;
    v_charge     payments.movements;
    v_extra      payments.payment_account;
    v_beyond     bigint;
    v_overflow   bigint := 0::bigint;
    v_unpaid     bigint;
    v_holding    text;
    v_is_planned boolean;
BEGIN
    SELECT * INTO v_stored
      FROM payments.returns AS r
     WHERE r.merchant = p_charge.merchant AND r.order_id = p_charge.order_id AND r.charge_id = p_charge.movement_id;
    v_account.promised := CASE WHEN FOUND AND (NOT v_is_own OR p_order.refused_at IS NOT NULL) THEN v_account.paid
                               ELSE coalesce(v_stored.promised, 0) END;
    SELECT min(c.kind) FILTER (WHERE c.kind = ANY (c_holding) AND c.charge_id = p_charge.movement_id
                                 AND (c.kind <> 'oversold' OR p_order.refused_at IS NULL) -- It holds no refund.
                                 AND c.case_id IS DISTINCT FROM v_stored.case_id),
           bool_or(c.case_id = v_stored.case_id) IS TRUE
      INTO v_holding, v_account.has_case
      FROM payments.cases AS c
     WHERE c.merchant = p_charge.merchant AND c.order_id = p_charge.order_id AND (c.resolved_at IS NULL) IS TRUE;
    v_account.case_id := v_stored.case_id;

    -- What an extra payment has lost beyond its own amount counts against the order's own payment.
    FOR v_charge IN
        SELECT * FROM payments.movements AS m
         WHERE v_is_own AND m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id
           AND (m.kind = 'charge' AND m.status = 'succeeded' AND m.movement_id <> p_charge.movement_id) IS TRUE
    LOOP
        v_extra := payments.sum_returns(p_charge => v_charge);
        v_beyond := v_extra.refunded + v_extra.lost - v_extra.exchange - v_extra.paid;
        v_overflow := v_overflow + greatest(v_beyond, 0);
        v_account.contested := v_account.contested
            + least(v_extra.contested, greatest(v_beyond + v_extra.contested, 0));
    END LOOP;

    v_account.returned := v_account.refunded + v_account.lost + v_overflow;
    -- An undelivered refund waits for staff, so it counts only until they repay the buyer or write it off.
    v_account.stranded := least(
        v_waiting, greatest(v_account.promised - v_account.refunded - v_account.written_off, 0));
    v_account.remainder := greatest(
        v_account.paid - v_account.returned - v_account.underway - v_account.stranded - v_account.contested, 0);
    v_account.refundable := CASE WHEN v_account.lost + v_account.contested > 0 THEN 0::bigint ELSE greatest(
        least(v_account.remainder - v_account.written_off, v_account.paid - v_account.at_provider), 0) END;
    v_account.hold := v_stored.hold;
    -- Less than a tenth after a lost dispute is often only the bank's adjustment for an exchange rate.
    IF v_stored.hold IS NULL AND v_stored.released IS NOT TRUE AND v_is_own AND v_account.promised < v_account.paid
        AND v_account.lost + v_overflow > 0
        AND (v_account.paid - v_account.returned - v_account.underway) * 10.0 < v_account.paid
    THEN
        v_account.hold := 'returned';
    END IF;
    v_unpaid := v_account.promised - v_account.returned - v_account.written_off;
    v_account.unsent := v_unpaid - v_account.underway - v_account.stranded - v_account.contested;
    v_account.owed := CASE WHEN v_account.hold IS NOT NULL THEN 0::bigint
                           ELSE greatest(v_account.unsent + v_account.stranded + v_account.awaited, 0) END;
    -- A statement's refund has a case of its own, and a hold's write-off may stand for money that had gone back.
    v_account.excess := greatest(
        v_account.refunded + v_account.lost - v_account.paid
            - CASE WHEN v_account.lost > 0 THEN v_account.exchange ELSE 0 END,
        v_account.refunded - v_account.unrecorded - v_account.promised
            + CASE WHEN v_account.hold IS NULL THEN least(v_account.written_off, v_account.promised) ELSE 0 END,
        0);

    -- payonce refunds a refused order by itself, and a client that was told to retry gets time for that.
    v_is_planned := (v_stored.refusal = 'automatic'
                     OR v_stored.refusal IS NULL AND v_stored.paused_until > clock_timestamp()) IS TRUE;
    v_account.is_due := v_is_planned AND v_account.owed > 0 AND NOT v_account.has_case AND v_holding IS NULL
        AND (v_stored.refusal IS NULL OR v_account.underway + v_account.contested = 0);
    v_account.at_stake := greatest(0, CASE WHEN v_account.hold IS NULL
        THEN v_unpaid - v_account.underway + v_account.running ELSE v_account.remainder - v_account.written_off END);
    v_account.needs_case := CASE WHEN v_account.hold IS NOT NULL THEN v_account.at_stake > 0
                                 ELSE v_account.owed > v_account.awaited AND NOT v_is_planned END;
    -- An open case outlasts a retry or a dispute that has no result, so that each failure does not open another.
    v_account.case_kind := CASE
        WHEN v_account.hold IS NOT NULL AND v_account.returned >= v_account.paid THEN NULL
        WHEN v_account.hold = 'unverified_payment' OR v_is_own AND v_account.hold = 'refunded_at_provider'
            THEN v_account.hold
        WHEN v_is_own AND v_account.hold IS NOT NULL THEN 'order_held'
        WHEN v_account.hold IS NULL AND v_waiting > 0 THEN 'refund_undelivered'
        WHEN v_account.hold IS NULL AND v_account.at_stake = 0 THEN NULL
        WHEN p_order.paid_charge_id IS NULL THEN 'paid_after_close'
        WHEN NOT v_is_own THEN 'second_payment'
        WHEN v_stored.refusal NOT IN ('automatic', 'failed') THEN 'refusal_blocked'
        ELSE 'refund_failed' END;

    v_account.reason := CASE
        WHEN NOT v_is_own THEN 'unpaid'
        WHEN p_order.refused_at IS NOT NULL THEN 'refused'
        WHEN v_account.contested > 0 THEN 'disputed'
        WHEN v_account.remainder = 0 THEN 'returned'
        WHEN v_holding IS NOT NULL THEN v_holding
        WHEN v_account.hold IS NOT NULL THEN v_account.hold
        WHEN v_stored.released THEN NULL
        WHEN v_account.promised >= v_account.paid OR v_account.remainder <= v_account.written_off
            THEN 'refund_failed' END;
    v_account.can_deliver := v_is_own AND p_order.refused_at IS NULL AND v_holding IS NULL AND v_account.contested = 0
        AND v_account.returned + v_account.underway + v_waiting < v_account.paid
        AND (v_account.reason IS NOT NULL OR v_account.unsent > 0);
    v_account.status := CASE
        WHEN v_account.reason IS NULL THEN 'paid'
        WHEN v_account.returned >= v_account.paid THEN 'refunded'
        WHEN v_account.contested > 0 OR v_account.needs_case THEN 'under_review'
        WHEN v_account.underway > 0 AND v_account.remainder <= v_account.written_off THEN 'refunding'
        WHEN v_account.has_case OR v_holding IS NOT NULL THEN 'under_review'
        WHEN v_account.owed > 0 THEN 'refunding'
        WHEN v_account.written_off > 0 THEN 'resolved'
        -- A payment without an account has succeeded since p_order was read, which a Citus coordinator can see.
        ELSE 'confirming' END;
    RETURN v_account;
END;
$function$;

COMMENT ON FUNCTION payments.describe_payment(payments.orders, payments.movements) IS
'Internal: the account of a succeeded charge. The comments of the type explain its attributes. It writes nothing.';
