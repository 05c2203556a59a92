-- Decides who must act on a payment's debt or hold, and what the buyer is told meanwhile. It reads no table.
CREATE OR REPLACE FUNCTION payments.decide_review(
    p_account payments.payment_account,
    p_stored  payments.returns,
    p_cause   text,
    p_holding text,
    p_now     timestamptz
)
RETURNS payments.payment_account
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_account    payments.payment_account := p_account;
    v_standing   bigint := p_account.written_off - p_account.replaced;
    v_has_hold   boolean := p_account.hold IS NOT NULL;
    -- payonce refunds a refused order by itself, and a client that was told to retry gets time for that.
    v_is_planned boolean := (p_stored.refusal = 'automatic'
                             OR p_stored.refusal IS NULL AND p_stored.paused_until > p_now) IS TRUE;
BEGIN
    v_account.is_due := v_is_planned AND p_account.owed > 0 AND NOT p_account.has_case AND p_holding IS NULL
        AND (p_stored.refusal IS NULL OR p_account.underway + p_account.contested = 0);
    v_account.needs_case := CASE
        WHEN p_account.hold = 'provisional' THEN false -- Its statement line has a case.
        WHEN v_has_hold THEN p_account.at_stake > 0
        ELSE p_account.owed > p_account.awaited AND NOT v_is_planned END;

    -- An open case outlasts a retry or a dispute that has no result, so that each failure does not open another.
    v_account.case_kind := CASE
        WHEN v_has_hold AND p_account.returned >= p_account.paid THEN NULL
        WHEN v_has_hold AND p_account.held IS NOT NULL THEN p_account.held
        WHEN p_account.hold = 'unverified_payment' THEN p_account.hold
        WHEN v_has_hold THEN coalesce(
            p_cause, CASE WHEN p_account.hold = 'refunded_at_provider' THEN p_account.hold ELSE 'order_held' END)
        WHEN p_account.waiting > 0 THEN 'refund_undelivered'
        WHEN p_account.at_stake = 0 THEN NULL
        WHEN p_cause IS NOT NULL THEN p_cause
        WHEN p_stored.refusal NOT IN ('automatic', 'failed') THEN 'refusal_blocked'
        ELSE 'refund_failed' END;

    v_account.status := CASE
        WHEN p_account.reason IS NULL THEN 'paid'
        WHEN p_account.returned >= p_account.paid THEN 'refunded'
        WHEN p_account.contested > 0 OR v_account.needs_case THEN 'under_review'
        WHEN p_account.underway > 0 AND p_account.remainder <= v_standing THEN 'refunding'
        WHEN p_account.has_case OR p_holding IS NOT NULL THEN 'under_review'
        WHEN p_account.owed > 0 THEN 'refunding'
        WHEN v_standing > 0 THEN 'resolved'
        -- A payment without an account has succeeded since its order was read, which a Citus coordinator can see.
        ELSE 'confirming' END;
    RETURN v_account;
END;
$function$;

COMMENT ON FUNCTION payments.decide_review(payments.payment_account, payments.returns, text, text, timestamptz) IS
'Internal: sets is_due, needs_case, case_kind and status. p_cause: the kind of case that says why the payment has not
paid its order, or null if it has. p_holding as in decide_delivery.';
