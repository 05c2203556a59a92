-- Decides what a provider's report proves. Only proof ends doubt: while a request may still be
-- in flight, neither "not found" nor the rejection of a later request shows that no money moves.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.weigh_evidence(p_attempt payments.movements, p_evidence payments.evidence)
RETURNS payments.evidence
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_max_sends CONSTANT int := 36; -- of an automatic refund: about a day
    v_outcome   text;
    v_evidence  payments.evidence := p_evidence;
    v_case_key  text := coalesce(p_evidence.refund_trade_no, p_evidence.trade_no, p_attempt.movement_id);
    v_detail    jsonb;
BEGIN
    v_outcome := (payments.match_attempt(p_evidence => p_evidence, p_attempt => p_attempt)).outcome;
    IF v_outcome <> 'matched' THEN
        -- The report is about other money, so none of its facts are this attempt's.
        v_evidence := NULL;
        v_evidence.source := p_evidence.source;
        v_evidence.result := 'unknown';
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
            -- The advice of amount_mismatch is about a payment.
            v_outcome := CASE WHEN p_attempt.kind = 'refund' THEN 'refunded_twice' ELSE v_outcome END;
            PERFORM payments.open_case(
                p_merchant => p_attempt.merchant, p_kind => v_outcome, p_order_id => p_attempt.order_id,
                p_charge_id => coalesce(p_attempt.of_id, p_attempt.movement_id), p_event_key => v_case_key, p_detail => v_detail);
            -- The reference is used up. The attempt ends once a person has dealt with that money.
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
    END IF;

    IF p_evidence.result IN ('declined', 'not_applied') AND p_evidence.conclusive IS NOT TRUE
        AND p_attempt.sent_at + p_evidence.in_flight_window > clock_timestamp()
    THEN
        v_evidence.result := 'unknown';
    ELSIF p_evidence.result = 'not_applied' AND p_attempt.idempotency_key = '' AND p_attempt.status = 'processing' THEN
        -- No client retries an automatic refund: it is sent again, and in the end becomes a case.
        v_evidence.result := CASE WHEN p_evidence.spent OR p_attempt.spent OR p_attempt.inquiries >= c_max_sends THEN 'declined' ELSE 'unknown' END;
        v_evidence.conclusive := true;
    ELSIF p_evidence.result = 'returned' AND p_attempt.kind = 'charge' AND p_attempt.status = 'succeeded' THEN
        -- The payment's webhook overtook the cancel that reversed it, and the order is confirmed.
        v_evidence.result := 'succeeded';
        v_evidence.refunded_total := p_attempt.amount;
    END IF;
    RETURN v_evidence;
END;
$function$;

COMMENT ON FUNCTION payments.weigh_evidence(payments.movements, payments.evidence) IS
'Internal: returns the evidence as the transition table may use it, and opens a case for a payment that fails the matcher''s checks.';
