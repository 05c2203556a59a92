-- Matches a provider's report to an attempt. The report may be a response, the result of a status query, a webhook or
-- a statement line. The attempt is looked up within the provider account, by our reference or by the provider's
-- transaction ID. An order ID alone is not enough.
--
-- The function then checks that the payment was not made by another system on that account, and that the amount and
-- the currency agree.
CREATE OR REPLACE FUNCTION payments.match_attempt(p_evidence payments.evidence, p_attempt payments.movements)
RETURNS payments.match
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_clock_skew CONSTANT interval := interval '1 minute';
    v_charge     payments.movements;
    v_refund     payments.movements;
    v_match      payments.match;
    v_is_known   boolean;
BEGIN
    IF p_attempt.kind = 'refund' THEN
        v_refund := p_attempt;
        SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.merchant = p_attempt.merchant AND m.movement_id = p_attempt.of_id;
    ELSIF p_attempt.kind = 'charge' THEN
        v_charge := p_attempt;
    ELSE
        v_charge := payments.find_charge(p_evidence => p_evidence);
    END IF;

    -- If the reference is the charge ID, the provider holds it only as metadata, which people can edit. The provider's
    -- ID then proves whose payment this is.
    v_is_known := (v_charge.number = v_charge.movement_id
                   AND v_charge.trade_no = ANY (p_evidence.other_ids || p_evidence.trade_no)) IS TRUE;
    v_match.outcome := CASE
        WHEN v_charge.movement_id IS NULL THEN 'unknown'
        -- A held payment is what its first report said. A query under its reference may show a later payment.
        WHEN v_charge.held IS NOT NULL THEN CASE
            WHEN p_evidence.source = 'query' AND v_refund.movement_id IS NULL
                AND v_charge.trade_no <> p_evidence.trade_no THEN 'other_payment'
            WHEN p_evidence.source = 'statement' AND v_charge.amount_unknown IS NOT TRUE
                AND (p_evidence.amount, p_evidence.currency) <> (v_charge.amount, v_charge.currency)
                THEN 'amount_mismatch'
            ELSE 'matched' END
        -- A recorded payment takes its refunds and disputes, even if an operator accepted it with another amount.
        WHEN v_charge.status = 'succeeded' AND v_charge.trade_no = p_evidence.trade_no AND p_evidence.source = 'webhook'
            AND NOT v_charge.unmarked AND num_nonnulls(p_evidence.refund_amount, p_evidence.dispute_id) > 0
            THEN 'matched'
        -- Detect a payment that another system made under our reference. The provider passes back the charge ID that
        -- it was sent (the mark). The last eight digits of a charge ID are a hash of the installation, merchant and
        -- order (see find_charge_owner), so all our charges of one order share them. A mark with other digits is
        -- therefore not ours. Skip this check for an external charge (a second payment on one payment page), because
        -- its ID was never sent to the provider. An imported charge was never sent with a mark either, so its
        -- system's own text in that field means nothing.
        WHEN right(p_evidence.mark, 8) <> right(v_charge.movement_id, 8) AND v_charge.origin <> 'external'
            AND NOT v_is_known AND (starts_with(p_evidence.mark, 'ch_')
                OR v_charge.number IS NOT NULL AND v_charge.origin NOT IN ('imported_paid', 'imported_unpaid'))
            THEN 'foreign'
        WHEN p_evidence.mark IS NULL AND v_charge.failure_code = 'number_in_use' AND right(v_charge.number, char_length(v_charge.order_id)) = v_charge.order_id THEN 'foreign'
        WHEN (p_evidence.amount, p_evidence.currency) <> (v_charge.amount, v_charge.currency)
            AND (p_evidence.other_amount, p_evidence.other_currency) IS DISTINCT FROM (v_charge.amount, v_charge.currency) THEN 'amount_mismatch'
        -- Without a mark, the reported payment may be one that another system made under our reference. Assume so if
        -- any of these holds:
        --   - The payment is older than our charge.
        --   - The report is the response to our first request (first_request). That request sent a mark, so a payment
        --     of ours would have come back with it.
        --   - An earlier report about this charge was already classified as earlier_payment.
        WHEN p_evidence.mark IS NULL AND v_charge.status <> 'succeeded' AND p_evidence.paid_at IS NOT NULL
            AND NOT v_is_known AND v_charge.origin NOT IN ('imported_paid', 'imported_unpaid')
            AND (p_evidence.paid_at < v_charge.created_at - c_clock_skew OR p_evidence.first_request OR v_charge.failure_code = 'earlier_payment')
            THEN 'earlier_payment'
        WHEN v_charge.status = 'succeeded' AND v_charge.trade_no <> p_evidence.trade_no THEN 'other_payment'
        ELSE 'matched' END;

    IF v_match.outcome = 'matched' AND p_evidence.kind = 'refund' THEN
        IF v_refund.movement_id IS NULL THEN
            v_refund := payments.find_refund(p_charge => v_charge, p_evidence => p_evidence);
        END IF;
        v_match.outcome := CASE
            WHEN v_refund.movement_id IS NULL THEN 'unknown_refund'
            -- A report with our reference but a different provider ID is about a different refund. There is an
            -- exception for a legacy row: unless it has succeeded, it may still hold
            -- the provider ID of an earlier try.
            WHEN v_refund.trade_no <> p_evidence.refund_trade_no AND v_refund.number = p_evidence.refund_number
                AND v_refund.trade_no IS DISTINCT FROM v_charge.trade_no
                AND (v_refund.origin <> 'legacy' OR v_refund.status = 'succeeded') THEN 'other_refund'
            -- If the provider reported only a refunded total, our row may be the sum of several refunds (see
            -- record_refunded_total). A statement line with a smaller amount may be one part of that sum, so it is not
            -- an amount mismatch.
            WHEN p_evidence.source = 'statement' AND v_refund.origin = 'external' AND v_refund.trade_no IS NULL
                AND v_refund.amount > p_evidence.refund_amount THEN 'unknown_refund'
            WHEN v_refund.amount <> p_evidence.refund_amount THEN 'amount_mismatch'
            ELSE 'matched' END;
    END IF;
    v_match.charge := v_charge;
    v_match.refund := v_refund;
    RETURN v_match;
END;
$function$;

COMMENT ON FUNCTION payments.match_attempt(payments.evidence, payments.movements) IS
'Internal: the attempt that evidence is about. p_attempt: the evidence is the result of a call for this attempt, so only the checks run.';
