-- Decides how one provider report changes one attempt. apply_evidence stores the result and carries out its effects.
-- This function reads and writes no table, so its test is a list of inputs and expected results.
--
-- The caller is the attempt's lease holder (v_is_holder) if it is processing the attempt under the current fencing
-- token.
CREATE OR REPLACE FUNCTION payments.decide_attempt(
    p_attempt         payments.movements,
    p_evidence        payments.evidence,
    p_fence           bigint,
    p_now             timestamptz,
    p_lost_cancel     boolean DEFAULT false,
    OUT attempt       payments.movements,
    OUT evidence      payments.evidence,
    OUT ignored       boolean,
    OUT journal_event text,
    OUT reschedule    boolean
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- @plpgsql_check_options: extra_warnings = off
DECLARE
    c_rechecks   CONSTANT int := 3;
    v_is_holder  boolean := p_attempt.status = 'processing' AND p_attempt.fence = p_fence IS TRUE
                            AND coalesce(p_evidence.inquiry = p_attempt.inquiries, true);
    v_unresolved boolean := p_attempt.status IN ('processing', 'in_doubt');
    v_moved      boolean;
    v_trade_no   text;
BEGIN
    attempt := p_attempt;
    IF v_is_holder AND p_evidence.in_flight IS NOT TRUE THEN
        -- The caller holds the attempt's lease, and none of its own requests is in flight. A previous lease holder's
        -- request may still be in flight if earlier_sent_at is set. Otherwise nothing is in flight.
        attempt.sent_at := p_attempt.earlier_sent_at;
        attempt.request_state := CASE WHEN attempt.sent_at IS NULL THEN 'settled'::payments.request_state ELSE 'in_flight' END;
    END IF;
    IF v_is_holder THEN
        attempt.rejection_holds_at := coalesce(attempt.rejection_holds_at, p_now + p_evidence.rejection_lag);
    END IF;
    evidence := payments.weigh_evidence(p_attempt => attempt, p_evidence => p_evidence, p_now => p_now);
    ignored := CASE
        -- This charge's reference was given to another, so a late report under it is about the other one.
        WHEN p_attempt.unused AND p_attempt.number = p_attempt.movement_id THEN true
        -- Ignore a "not found" or an unknown result unless the caller holds the attempt's lease. It proves nothing,
        -- because the lease holder may be just about to send the request.
        WHEN v_unresolved AND NOT v_is_holder AND evidence.result IN ('unknown', 'not_applied') THEN true
        -- A new lease holder has taken over this direct debit, and may have cancelled it because its result was
        -- unknown. The provider sends a "closed" webhook after that cancel, just as it does after a decline. So ignore
        -- the webhook. The lease holder's own report, or a later status query, decides the result.
        WHEN evidence.source = 'webhook' AND evidence.result = 'closed' AND p_attempt.status = 'processing' AND p_attempt.direct
            AND p_attempt.earlier_sent_at IS NOT NULL THEN true
        ELSE false END;
    reschedule := false;
    IF ignored THEN
        RETURN;
    END IF;

    attempt := payments.decide_transition(p_attempt => attempt, p_evidence => evidence, p_now => p_now);
    v_moved := (attempt.status, attempt.failure_kind) IS DISTINCT FROM (p_attempt.status, p_attempt.failure_kind);
    IF v_moved THEN
        journal_event := attempt.kind || '_' || CASE WHEN attempt.failure_kind = 'unsent' THEN 'released' ELSE attempt.status END;
        IF attempt.status IN ('pending', 'succeeded') OR evidence.conclusive THEN
            attempt.request_state := 'settled';
        END IF;
        attempt.rechecks := CASE
            WHEN payments.needs_rechecks(p_before => p_attempt, p_after => attempt, p_evidence => evidence, p_now => p_now,
                                         p_lost_cancel => p_lost_cancel) THEN c_rechecks
            ELSE 0 END;
        -- Any system can send a plain reference, with or without our prefix. Only a mark then proves a payment ours.
        attempt.unmarked := attempt.kind = 'charge' AND attempt.status = 'succeeded'
                            AND payments.has_plain_reference(p_charge => attempt);
        attempt.debiting := false;
        attempt.submitted := false;
        attempt.failure_advice := CASE WHEN attempt.status = 'failed' THEN evidence.advice END;
        attempt.needs_buyer := attempt.status = 'failed' AND evidence.needs_buyer IS TRUE;
    END IF;

    -- Copy details only from a report that agrees with the attempt's state, so that an outdated report overwrites
    -- nothing.
    IF attempt.status = evidence.result OR v_moved AND evidence.result NOT IN ('unknown', 'not_applied') THEN
        v_trade_no := CASE WHEN attempt.kind = 'charge' THEN evidence.trade_no ELSE evidence.refund_trade_no END;
        attempt.trade_no := CASE WHEN v_moved THEN coalesce(v_trade_no, attempt.trade_no) ELSE coalesce(attempt.trade_no, v_trade_no) END;
        attempt.saved_method := coalesce(attempt.saved_method, evidence.saved_method);
        attempt.next_action := CASE WHEN attempt.status = 'succeeded' THEN '{}'::jsonb -- It may hold a secret.
                                    ELSE coalesce(nullif(attempt.next_action, '{}'), evidence.next_action, '{}') END;
        -- payable_until starts as the order's expiry, and the provider's expiry can only move it earlier. payonce
        -- closes the charge when the order expires, even if the provider would accept a later payment.
        attempt.payable_until := least(evidence.payable_until, attempt.payable_until);
        attempt.debiting := attempt.status = 'pending' AND evidence.debiting IS TRUE;
        attempt.unmarked := attempt.unmarked
            AND (attempt.held IS NOT NULL OR evidence.mark IS NULL AND evidence.source <> 'operator');
    END IF;
    IF attempt.status = 'pending' AND evidence.result = 'pending' THEN
        attempt.submitted := evidence.submitted IS TRUE;
    END IF;
    IF attempt.submitted THEN
        -- The buyer has submitted the payment, for example a bank transfer, and the money may arrive after the payment
        -- page expires. Clear the expiry, so that the charge neither counts as overdue nor is replaced by a new link.
        attempt.payable_until := NULL;
        journal_event := CASE WHEN NOT p_attempt.submitted THEN 'charge_submitted' END;
    END IF;
    IF attempt.kind = 'charge' AND attempt.status IN ('failed', 'in_doubt') AND (v_moved OR v_is_holder) THEN
        attempt.unused := attempt.status = 'failed' AND evidence.unused IS TRUE;
    END IF;
    attempt.spent := attempt.spent OR evidence.spent IS TRUE;

    -- A webhook can resolve the attempt before the client's response is stored. Leave due_at as it is in that case
    -- (reschedule is false), so that the reconciler still visits the attempt. If the request's server has died, the
    -- reconciler then stores the response.
    reschedule := v_moved AND (v_is_holder OR NOT v_unresolved OR p_attempt.origin IN ('automatic', 'external'))
                  OR attempt.debiting AND NOT p_attempt.debiting;

    IF p_evidence.source = 'query' THEN
        attempt := payments.decide_check(p_attempt => attempt, p_evidence => p_evidence, p_scheduled => p_fence IS NOT NULL AND NOT v_moved, p_now => p_now);
        reschedule := reschedule OR NOT v_moved AND attempt.rechecks < p_attempt.rechecks;
    ELSIF v_moved AND attempt.status <> 'in_doubt' THEN
        attempt.stalled_since := NULL;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.decide_attempt(payments.movements, payments.evidence, bigint, timestamptz, boolean) IS
'Internal: the attempt after p_evidence, and the evidence as weighed. p_fence: the caller holds the attempt under this fencing token.
p_lost_cancel: the result of may_meet_lost_cancel.
ignored: nothing is stored. journal_event: null unless the state changes. reschedule: the next status query is planned anew.';
