-- Decides what an operator should do about an open case, from the facts in p_state (see describe_case_state). It
-- returns the name of an action, which internal/casetext turns into advice. It uses no table.
CREATE OR REPLACE FUNCTION payments.decide_case_action(p_kind text, p_state jsonb)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_amount      bigint := (p_state ->> 'paid')::bigint;
    v_refunded    bigint := (p_state ->> 'refunded')::bigint;
    v_disputed    bigint := (p_state ->> 'disputed')::bigint;
    v_is_disputed boolean := v_disputed > (p_state ->> 'lost')::bigint;
    v_is_returned boolean := v_refunded + v_disputed >= v_amount;
    v_is_underway boolean := (p_state ->> 'underway')::boolean;
    v_is_beyond   boolean := (p_state ->> 'owed')::bigint > (p_state ->> 'refundable')::bigint;
    v_extra       text := p_state ->> 'extra';
BEGIN
    -- An open or lost dispute prevents every refund of its payment, even of the undisputed part. The advice must then
    -- not ask for a refund.
    IF p_kind = 'refund_failed' THEN
        RETURN CASE
            WHEN (p_state ->> 'retrying')::boolean THEN 'await_retry'
            WHEN v_is_disputed THEN 'await_dispute'
            WHEN v_is_returned THEN CASE WHEN v_is_underway THEN 'await_refund' ELSE 'close' END
            WHEN (p_state ->> 'owed')::bigint = 0 THEN 'close'
            WHEN v_disputed > 0 OR v_is_beyond THEN 'repay_outside'
            WHEN (p_state ->> 'later')::bigint > 0 THEN 'compare_refunds'
            -- The failed refund is a repayment that an operator recorded by hand and later reversed. It may have been
            -- recorded by mistake, in which case the buyer is owed nothing.
            WHEN (p_state ->> 'manual')::boolean THEN 'check_repayment'
            ELSE 'refund_again' END;
    ELSIF p_state ->> 'follows' = 'hold' AND (v_extra IS NULL OR v_is_disputed) THEN
        -- Whatever the kind, a person must find out what is left, and then decide about that money.
        RETURN CASE
            WHEN v_is_disputed THEN 'await_dispute'
            WHEN v_is_returned THEN 'await_refund'
            WHEN p_kind IN ('order_held', 'refunded_at_provider') THEN 'decide_hold' END;
    ELSIF v_extra IS NOT NULL OR p_kind = ANY (payments.list_case_kinds(p_trait => 'second')) THEN
        RETURN CASE
            WHEN v_extra IS NOT NULL AND v_is_disputed THEN 'await_dispute'
            WHEN v_extra = 'underway' THEN 'await_refund'
            WHEN v_extra IS NOT NULL AND v_is_returned THEN 'close'
            WHEN v_extra IS NOT NULL AND (v_disputed > 0 OR v_is_beyond) THEN 'repay_outside'
            WHEN (p_state ->> 'returned')::bigint > 0 THEN 'compare_payments'
            WHEN v_extra = 'refundable' THEN 'refund_extra'
            ELSE 'refund_at_provider' END;
    END IF;
    RETURN CASE
        WHEN p_kind = 'dispute' THEN CASE WHEN v_refunded > 0 THEN 'contest' ELSE 'contest_or_accept' END
        WHEN p_kind = ANY (payments.list_case_kinds(p_trait => 'offers_refund')) AND (v_is_returned OR v_disputed > 0)
            THEN CASE WHEN v_is_disputed THEN 'await_dispute' WHEN NOT v_is_returned THEN 'repay_outside'
                      WHEN v_is_underway THEN 'await_refund' ELSE 'close' END
        WHEN p_kind = 'bank_inquiry' AND v_is_returned AND v_is_underway THEN 'await_refund'
        WHEN p_kind = 'refunded_at_provider' AND v_refunded >= v_amount THEN 'stop_delivery'
        WHEN p_kind = 'charge_stuck' AND (p_state ->> 'submitted')::boolean THEN 'await_funds' END;
END;
$function$;

COMMENT ON FUNCTION payments.decide_case_action(text, jsonb) IS
'Internal: the action for a case of this kind in this state; null if the usual action of its kind applies.';
