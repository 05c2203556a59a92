-- Follows a rejection that no retry can overcome. If the refund is that of a refused order, it goes to an operator now,
-- as claim_refusal would hand it over after the last try.
--
-- This only replaces further tries of the same refund. While another refund or a dispute has no result, or if the
-- remainder has changed, a case could advise a repayment that is not owed.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.review_final_rejection(p_merchant text, p_movement_id text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_refund  payments.movements;
    v_charge  payments.movements;
    v_refusal payments.refusals;
    v_next    record;
BEGIN
    SELECT * INTO STRICT v_refund
      FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
    IF v_refund.status <> 'failed' OR v_refund.superseded OR NOT payments.is_refusal_refund(p_refund => v_refund) THEN
        RETURN;
    END IF;
    SELECT * INTO STRICT v_charge
      FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_refund.of_id;
    SELECT * INTO STRICT v_refusal
      FROM payments.refusals AS r WHERE r.merchant = p_merchant AND r.order_id = v_refund.order_id;
    v_next := payments.decide_refusal(p_refusal => v_refusal, p_charge => v_charge, p_preview => true);
    IF v_next.step IN ('refund', 'not_started') AND v_next.amount = v_refund.amount THEN
        PERFORM payments.emit_event(p_merchant => p_merchant, p_order_id => v_refund.order_id,
                                    p_kind => 'refund_failed', p_reference => p_movement_id);
        PERFORM payments.open_refund_case(
            p_refund => v_refund, p_kind => 'refund_failed', p_code => v_refund.failure_code);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.review_final_rejection(text, text) IS
'Internal: opens refund_failed if this failed attempt is the refund of a refused order.';
