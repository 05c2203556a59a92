-- Decides what a provider's report proves, because only proof may resolve an attempt that is in doubt. For example, an
-- earlier request may still be in flight and move money. During that time, a "not found" or a rejected retry does not
-- prove a failure. This function reads and writes no table.
CREATE OR REPLACE FUNCTION payments.weigh_evidence(p_attempt payments.movements, p_evidence payments.evidence, p_now timestamptz)
RETURNS payments.evidence
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_reversal_time CONSTANT interval := interval '15 minutes'; -- This is a reversal's in-flight window plus a margin for timeouts.
    v_evidence payments.evidence := p_evidence;
BEGIN
    IF p_evidence.result = 'not_applied' AND p_evidence.source = 'query' AND p_attempt.rejection_holds_at <= p_now THEN
        -- Earlier, the provider responded with an error code that payonce does not know, so the result was unclear.
        -- rejection_holds_at is the time by which a status query would show the payment if there were one. That time
        -- has passed and the query found nothing, so the attempt counts as declined.
        v_evidence.result := 'declined';
    ELSIF p_evidence.result IN ('declined', 'not_applied') AND p_evidence.conclusive IS NOT TRUE
        AND p_attempt.request_state = 'in_flight' AND p_attempt.sent_at + p_evidence.in_flight_window > p_now
    THEN
        v_evidence.result := 'unknown';
    ELSIF p_evidence.result = 'not_applied' AND p_attempt.status = 'processing' AND (p_evidence.resending OR p_attempt.origin = 'automatic') THEN
        -- The provider did not apply this refund, and no client is waiting to retry it. The refund stays in doubt
        -- as long as the reconciler may resend it. Otherwise the refund fails, which opens a case.
        v_evidence.result := CASE WHEN p_evidence.resending THEN 'unknown' ELSE 'declined' END;
        v_evidence.conclusive := true;
    ELSIF p_evidence.result = 'returned' AND p_attempt.kind = 'charge' AND p_attempt.status = 'succeeded' THEN
        -- The buyer paid, and then a cancel returned the money. The payment's webhook has already confirmed the order,
        -- so the charge stays succeeded, and the returned money is recorded as a full refund.
        v_evidence.result := 'succeeded';
        v_evidence.refunded_total := p_attempt.amount;
    ELSIF p_evidence.result = 'pending' AND p_evidence.source = 'query' AND p_evidence.conclusive THEN
        -- This refund had succeeded before the query began, and its provider lets a refund become unfinished again.
        v_evidence.result := CASE WHEN p_attempt.status = 'succeeded' THEN 'reopened' ELSE 'pending' END;
    ELSIF p_evidence.result = 'succeeded' AND p_attempt.status <> 'succeeded' AND p_attempt.reversal_sent_at IS NOT NULL
        AND (p_evidence.source <> 'operator' OR p_attempt.reversal_sent_at > p_now - c_reversal_time)
    THEN
        -- The provider reports a payment, but payonce has sent a reversal, which may have returned the money or may
        -- still do so. Keep the charge pending, and let it expire now so that the reconciler tries to close it.
        -- start_reversal then decides whether to send another reversal or to accept the payment.
        v_evidence.result := 'pending';
        v_evidence.debiting := true;
        v_evidence.payable_until := p_now;
    END IF;
    RETURN v_evidence;
END;
$function$;

COMMENT ON FUNCTION payments.weigh_evidence(payments.movements, payments.evidence, timestamptz) IS
'Internal: returns the evidence as the transition table may use it.';
