-- Stores a payment that payonce did not ask for, with the provider's ID, amount, currency and date. Without p_cause, it
-- is a second payment of p_request's page, and the caller must then apply the report to it.
--
-- If the report has no amount, the request's amount stands in for it. Without a request, one unit of the currency XXX
-- does, which is the ISO 4217 code for "no currency".
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.add_payment(
    p_merchant text,
    p_evidence payments.evidence,
    p_request  payments.movements,
    p_cause    text
)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    -- A time in the future shows a wrong clock or time zone.
    v_paid_at  timestamptz := CASE WHEN p_evidence.paid_at <= v_now + interval '10 seconds' THEN p_evidence.paid_at END;
    v_began    timestamptz := least(v_paid_at, v_now);
    v_is_known boolean := (p_evidence.amount > 0 AND p_evidence.currency IS NOT NULL) IS TRUE;
    v_row      payments.movements;
BEGIN
    v_row.amount := coalesce(p_request.amount, 1);
    v_row.currency := coalesce(p_request.currency, 'XXX');
    IF v_is_known AND p_cause IS NOT NULL THEN
        v_row.amount := p_evidence.amount;
        v_row.currency := p_evidence.currency;
    END IF;
    v_row.movement_id := coalesce(p_evidence.provisional_id, payments.charge_id_at(p_at => v_began)
                                                             || substr(replace(gen_random_uuid()::text, '-', ''), 13));
    INSERT INTO payments.movements AS m (
        movement_id, kind, order_id, merchant, idempotency_key, fence, provider, account, direct, amount, currency,
        status, trade_no, origin, held, named_id, reported_number, unmarked, amount_unknown, paid_at, undated,
        created_at, updated_at)
    VALUES (
        v_row.movement_id, CASE WHEN p_evidence.provisional_id IS NULL THEN 'charge' ELSE 'provisional_charge' END,
        p_evidence.order_id, p_merchant, '', 0, p_evidence.provider, p_evidence.account, false, v_row.amount,
        v_row.currency, CASE WHEN p_cause IS NULL THEN 'processing' ELSE 'succeeded' END, p_evidence.trade_no,
        'external', p_cause, p_request.movement_id, CASE WHEN p_cause IS NOT NULL THEN p_evidence.number END,
        p_cause IS NOT NULL, nullif(NOT v_is_known, false), v_paid_at, nullif(v_paid_at IS NULL, false), v_began, v_now)
    RETURNING m.* INTO v_row;

    IF p_cause IS NOT NULL THEN
        PERFORM payments.add_provider_ids(
            p_merchant => p_merchant, p_charge_id => v_row.movement_id, p_ids => ARRAY[p_evidence.number]);
        -- The fast paths would not notice this payment.
        UPDATE payments.orders AS o
           SET fast_path = false, uneventful = false
         WHERE o.merchant = p_merchant AND o.order_id = p_evidence.order_id;
    END IF;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.add_payment(text, payments.evidence, payments.movements, text) IS
'Internal: inserts the row of a reported payment. p_cause: why it is held, or null.';
