-- Decides whether a report that names a charge is about a held payment instead, and books that payment if it is new.
--
-- A held payment stays held, even if a later report fits the request. The request takes it over only in these
-- situations:
--   - The payment is provisional, so this report is the provider's first.
--   - The payment has the request's amount, and a mark or an import now proves whose it is.
--   - An operator accepts it as the request's result. The charge then gets the amount that was paid.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.hold_payment(
    p_request  payments.movements,
    p_evidence payments.evidence,
    p_outcome  text
)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_is_mismatch boolean := p_outcome IN ('amount_mismatch', 'earlier_payment');
    v_evidence    payments.evidence := p_evidence;
    v_held        payments.movements;
BEGIN
    IF p_evidence.result NOT IN ('succeeded', 'returned') OR p_outcome = 'foreign'
        OR p_request.status = 'succeeded' AND (p_request.trade_no <> p_evidence.trade_no) IS NOT TRUE
    THEN
        RETURN NULL;
    END IF;
    -- The result of a call does not repeat what its request said.
    v_evidence.provider := coalesce(p_request.provider, p_evidence.provider);
    v_evidence.account := coalesce(p_request.account, p_evidence.account);
    v_evidence.number := coalesce(p_request.number, p_evidence.number, p_request.order_id);
    v_held := payments.find_held_payment(p_evidence => v_evidence, p_request => p_request);

    IF v_held.movement_id IS NOT NULL AND p_outcome = 'matched' AND p_evidence.result = 'succeeded' AND (CASE
        WHEN p_evidence.source = 'operator' THEN v_held.currency = p_request.currency
        WHEN p_evidence.amount IS NULL THEN false
        ELSE v_held.kind = 'provisional_charge' OR v_held.held <> 'amount_mismatch'
             AND (p_evidence.mark IS NOT NULL OR p_request.origin IN ('imported_paid', 'imported_unpaid')) END)
    THEN
        UPDATE payments.movements AS m
           SET amount = v_held.amount, trade_no = v_held.trade_no
         WHERE m.merchant = p_request.merchant AND m.movement_id = p_request.movement_id
           AND p_evidence.source = 'operator' AND v_held.kind = 'charge';
        PERFORM payments.take_over_payment(p_held => v_held, p_charge => p_request);
        RETURN NULL;
    ELSIF v_held.kind = 'charge' OR v_is_mismatch AND p_evidence.result = 'succeeded' THEN
        RETURN payments.book_payment(
            p_evidence => v_evidence, p_request => p_request,
            p_cause => CASE WHEN v_is_mismatch THEN p_outcome WHEN v_held.named_id IS NULL
                                 AND p_request.movement_id IS NOT NULL THEN 'earlier_payment' ELSE v_held.held END);
    END IF;
    RETURN NULL;
END;
$function$;

COMMENT ON FUNCTION payments.hold_payment(payments.movements, payments.evidence, text) IS
'Internal: the held payment that the report is about, or null. p_outcome is from match_attempt. p_request may be null.';
