-- Handles a report of another amount for a payment that is stored as succeeded.
--
-- If an operator recorded that success, only the provider knows the amount. The charge gets it, and the order is held
-- until staff decide. So it is if the report says only that the amount differs: 2C2P's chargeback has the invoice's
-- amount, and may have overtaken that report. Otherwise the provider contradicts itself, so the first amount stays, and
-- a case opens.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.correct_amount(p_charge payments.movements, p_evidence payments.evidence)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    PERFORM 1 FROM payments.journal AS j
      WHERE j.merchant = p_charge.merchant AND j.order_id = p_charge.order_id AND j.charge_id = p_charge.movement_id
     HAVING (p_evidence.amount = 0 OR bool_or(j.event = 'operator_resolve' AND NOT j.detail ? 'refund_id'))
        AND NOT bool_or(j.event = 'amount_corrected');
    IF FOUND THEN
        UPDATE payments.movements AS m
           SET trade_no = coalesce(m.trade_no, p_evidence.trade_no),
               amount = CASE WHEN p_evidence.amount > 0 AND p_evidence.currency = m.currency THEN p_evidence.amount
                             ELSE m.amount END
         WHERE m.merchant = p_charge.merchant AND m.movement_id = p_charge.movement_id;
        PERFORM payments.write_journal(p_attempt => p_charge, p_event => 'amount_corrected',
                                       p_detail => payments.describe_evidence(p_evidence => p_evidence));
        PERFORM payments.open_account(
            p_merchant => p_charge.merchant, p_charge_id => p_charge.movement_id, p_hold => 'amount_mismatch');
        PERFORM payments.settle_payments(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id);
    ELSIF p_evidence.amount > 0 THEN
        PERFORM payments.open_case(
            p_merchant => p_charge.merchant, p_kind => 'other_amount', p_order_id => p_charge.order_id,
            p_charge_id => p_charge.movement_id, p_event_key => coalesce(p_charge.trade_no, p_charge.movement_id),
            p_detail => payments.describe_evidence(p_evidence => p_evidence)
                        || jsonb_build_object('provider', p_charge.provider, 'cause', 'report'));
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.correct_amount(payments.movements, payments.evidence) IS
'Internal: follows a provider''s report that gives a succeeded charge another amount or currency.';
