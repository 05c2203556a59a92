-- Gives a payment that was just held its account and its case. The provider's ID is the case's event key, so the shop
-- recognizes the case if it is opened again after lost commits.
--
-- The case may exist already, because recovery has found the debit while it was in progress. If staff have closed that
-- case, the money has arrived since, and settle_payments opens another.
--
-- The caller has locked the order, and calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.open_hold(p_payment payments.movements, p_evidence payments.evidence)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_key     text := coalesce(p_payment.trade_no, p_payment.reported_number, p_payment.movement_id);
    v_detail  jsonb := payments.describe_held_payment(p_payment => p_payment);
    v_case_id bigint;
BEGIN
    PERFORM payments.write_journal(p_attempt => p_payment, p_event => 'payment_held', p_detail => v_detail);
    PERFORM payments.open_case(
        p_merchant => p_payment.merchant, p_kind => p_payment.held, p_order_id => p_payment.order_id,
        p_charge_id => p_payment.movement_id, p_event_key => v_key,
        p_detail => v_detail || jsonb_strip_nulls(
            jsonb_build_object('code', p_evidence.code, 'event', p_evidence.event)));
    UPDATE payments.cases AS c
       SET charge_id = p_payment.movement_id
     WHERE c.merchant = p_payment.merchant AND c.order_id = p_payment.order_id AND c.kind = p_payment.held
       AND c.event_key = v_key
    RETURNING c.case_id INTO v_case_id;

    PERFORM payments.open_account(p_merchant => p_payment.merchant, p_charge_id => p_payment.movement_id);
    UPDATE payments.returns AS r
       SET case_id = v_case_id, payment_key = p_payment.provider || '/' || p_payment.account || '/' || v_key
     WHERE r.merchant = p_payment.merchant AND r.order_id = p_payment.order_id AND r.charge_id = p_payment.movement_id;
    -- Earlier webhooks about the refunds and disputes of an unknown payment were dropped, so a query must find those.
    IF (p_payment.amount_unknown OR p_payment.named_id IS NULL) AND p_evidence.source = 'webhook' THEN
        PERFORM payments.request_status_query(p_attempt => p_payment);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.open_hold(payments.movements, payments.evidence) IS
'Internal: opens the account and the case of a held payment.';
