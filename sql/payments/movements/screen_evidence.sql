-- Checks that a provider's report is about this attempt. If the report is about another payment or refund, none of its
-- facts are applied to the attempt. A case opens if that other payment or refund has moved money and needs review.
--
-- A report can make a charge succeed only if it has the payment's amount and currency, which an adapter gives only with
-- the provider's success status. An operator's finding is the one exception.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.screen_evidence(p_attempt payments.movements, p_evidence payments.evidence)
RETURNS payments.evidence
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_outcome  text := (payments.match_attempt(p_evidence => p_evidence, p_attempt => p_attempt)).outcome;
    v_case_key text := coalesce(CASE WHEN p_attempt.kind = 'refund' THEN p_evidence.refund_trade_no END,
                                p_evidence.trade_no, p_attempt.movement_id);
    v_evidence payments.evidence;
    v_detail   jsonb;
BEGIN
    IF v_outcome = 'matched' THEN
        v_evidence := p_evidence;
        IF p_attempt.kind = 'charge' AND p_attempt.status <> 'succeeded' AND p_evidence.result = 'succeeded'
            AND p_evidence.source <> 'operator' AND num_nulls(p_evidence.amount, p_evidence.currency) > 0
        THEN
            v_evidence.result := 'unknown';
        END IF;
        RETURN v_evidence;
    END IF;
    v_evidence.source := p_evidence.source;
    v_evidence.result := 'unknown';
    v_evidence.mismatch := true;
    v_evidence.unattended := p_evidence.unattended;
    v_evidence.code := v_outcome;
    v_detail := payments.describe_evidence(p_evidence => p_evidence)
                || jsonb_build_object('provider', p_attempt.provider, 'number', coalesce(p_attempt.number, p_attempt.order_id));
    IF v_outcome = 'foreign' THEN
        v_evidence.result := 'declined';
        v_evidence.code := 'number_in_use';
        v_evidence.message := 'another system on this provider account uses the reference ' || (v_detail ->> 'number');
        IF p_attempt.unmarked THEN
            PERFORM payments.open_case(p_merchant => p_attempt.merchant, p_kind => 'unverified_payment', p_order_id => p_attempt.order_id,
                                       p_charge_id => p_attempt.movement_id, p_event_key => p_attempt.movement_id, p_detail => v_detail);
        END IF;
    ELSIF v_outcome IN ('amount_mismatch', 'earlier_payment') AND p_evidence.result IN ('succeeded', 'returned') THEN
        -- An amount_mismatch case tells the operator what to do about a payment. That advice does not fit a refund, so
        -- a refund gets a refunded_twice case.
        v_outcome := CASE WHEN p_attempt.kind = 'refund' THEN 'refunded_twice' ELSE v_outcome END;
        PERFORM payments.open_case(
            p_merchant => p_attempt.merchant, p_kind => v_outcome, p_order_id => p_attempt.order_id,
            p_charge_id => coalesce(p_attempt.of_id, p_attempt.movement_id), p_event_key => v_case_key, p_detail => v_detail);
        -- The provider has a different payment or refund under this attempt's reference, so the reference cannot be
        -- used again. The attempt stays unresolved until an operator has closed the case, and then fails.
        IF EXISTS (SELECT 1 FROM payments.cases AS c
                    WHERE c.merchant = p_attempt.merchant AND c.order_id = p_attempt.order_id AND c.kind = v_outcome
                      AND c.event_key = v_case_key AND c.resolved_at IS NOT NULL)
        THEN
            v_evidence.result := 'declined';
            v_evidence.spent := true;
        END IF;
    END IF;
    v_evidence.conclusive := v_evidence.result = 'declined';
    RETURN v_evidence;
END;
$function$;

COMMENT ON FUNCTION payments.screen_evidence(payments.movements, payments.evidence) IS
'Internal: returns p_evidence if it passes the checks of match_attempt, and otherwise only what the mismatch proves.';
