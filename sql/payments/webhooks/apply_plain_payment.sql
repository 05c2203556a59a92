-- The fast path of apply_webhook: the buyer has paid a QR code or a payment page, and the webhook agrees with the
-- pending charge in every detail. It stores the same rows as apply_event, which a test checks. In any other situation
-- it returns false and leaves the charge to apply_event.
--
-- Locks: the charge, then the order's stock rows. The caller has locked the order. It read p_charge before that, so the
-- UPDATE checks the current row.
CREATE OR REPLACE FUNCTION payments.apply_plain_payment(
    p_event_key   text,
    p_charge      payments.movements,
    p_evidence    payments.evidence,
    p_auto_refund boolean
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_paid_at timestamptz := CASE WHEN p_evidence.paid_at <= v_now + interval '10 seconds' THEN p_evidence.paid_at END;
    v_row     payments.movements;
BEGIN
    IF payments.may_meet_lost_cancel(p_charge => p_charge, p_lost_before => 'infinity') THEN
        RETURN false;
    END IF;
    UPDATE payments.movements AS m
       SET status = 'succeeded', trade_no = p_evidence.trade_no, request_state = 'settled', due_at = NULL,
           failure_code = NULL, failure_message = NULL, failure_advice = NULL, needs_buyer = false, rechecks = 0,
           unmarked = false, next_action = '{}', paid_at = v_paid_at, updated_at = v_now
     WHERE m.merchant = p_charge.merchant AND m.movement_id = p_charge.movement_id
       AND (m.status = 'pending' AND NOT (m.direct OR m.debiting OR m.submitted) AND m.unused IS NOT TRUE
            AND m.reversal_sent_at IS NULL AND m.stalled_since IS NULL
            AND m.movement_id = p_evidence.mark AND m.number = p_evidence.number
            AND m.amount = p_evidence.amount AND m.currency = p_evidence.currency
            AND coalesce(m.trade_no, p_evidence.trade_no) = p_evidence.trade_no) IS TRUE
    RETURNING m.* INTO v_row;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    PERFORM payments.write_journal(
        p_attempt => v_row, p_event => 'notified',
        p_detail => jsonb_build_object('provider', v_row.provider, 'event', 'paid', 'key', p_event_key));
    IF p_evidence.other_ids IS NOT NULL THEN
        PERFORM payments.add_provider_ids(p_merchant => v_row.merchant, p_charge_id => v_row.movement_id,
                                          p_ids => array_remove(p_evidence.other_ids, v_row.trade_no));
    END IF;
    PERFORM payments.write_journal(p_attempt => v_row, p_event => 'charge_succeeded',
                                   p_detail => jsonb_build_object('trade_no', v_row.trade_no));
    PERFORM payments.credit_payment(p_charge => v_row, p_evidence => p_evidence, p_auto_refund => p_auto_refund);
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.apply_plain_payment(text, payments.movements, payments.evidence, boolean) IS
'Internal: applies the usual "paid" webhook. After false, apply_event must decide.';
