-- Derives the account of a payment. It adds up the payment's movements, and then makes three decisions:
--   decide_debt      What is owed?
--   decide_delivery  May the order be delivered?
--   decide_review    Must staff act, and what is the buyer told?
-- settle_payments stores what others must find by an index.
--
-- A payment is one of three things. The order's own payment has paid the order. An extra payment matches a request,
-- but came when the order was paid or closed. A held payment matches no request (book_payment).
CREATE OR REPLACE FUNCTION payments.describe_payment(p_order payments.orders, p_charge payments.movements)
RETURNS payments.payment_account
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_holding     CONSTANT text[] := payments.list_case_kinds(p_trait => 'holds_delivery');
    v_is_own      boolean := p_charge.movement_id = p_order.paid_charge_id IS TRUE;
    v_is_refused  boolean := p_order.refused_at IS NOT NULL;
    v_is_unproven boolean := p_charge.held IS NOT NULL AND p_charge.unmarked;
    v_sums        payments.payment_sums := payments.sum_returns(p_charge => p_charge);
    v_stored      payments.returns;
    v_owes_all    boolean;
    v_account     payments.payment_account;
    v_holding     text;
BEGIN
    IF v_is_own THEN
        v_sums := payments.add_overflow(p_sums => v_sums, p_charge => p_charge);
    END IF;

    SELECT * INTO v_stored
      FROM payments.returns AS r
     WHERE r.merchant = p_charge.merchant AND r.order_id = p_charge.order_id AND r.charge_id = p_charge.movement_id;
    -- A payment gets its row when it is credited, and owes nothing before that.
    v_owes_all := FOUND AND CASE WHEN v_is_own THEN v_is_refused ELSE NOT v_is_unproven END;
    -- Nothing proves that all of an unknown amount has gone back, so something is left unless a write-off stands.
    IF p_charge.amount_unknown THEN
        v_sums.paid := greatest(v_sums.paid, v_sums.refunded + v_sums.underway + v_sums.waiting + v_sums.lost
                                             + v_sums.contested + (v_stored.written_off = v_stored.replaced)::int);
    END IF;
    v_stored.hold := CASE
        WHEN p_charge.kind = 'provisional_charge' THEN 'provisional'
        WHEN p_charge.amount_unknown THEN 'unknown_amount'
        WHEN v_is_unproven THEN coalesce(v_stored.hold, 'unverified_payment')
        ELSE v_stored.hold END;
    v_account := payments.decide_debt(
        p_sums => v_sums, p_stored => v_stored, p_is_own => v_is_own, p_owes_all => v_owes_all);
    v_account.charge_id := p_charge.movement_id;
    v_account.provider := p_charge.provider;
    v_account.currency := p_charge.currency;
    v_account.held := p_charge.held;
    v_account.case_id := v_stored.case_id;

    -- Open cases change no amount. They can hold the delivery, and they tell that staff are at work.
    SELECT min(c.kind) FILTER (WHERE c.kind = ANY (c_holding) AND c.charge_id = p_charge.movement_id
                                 AND (c.kind <> 'oversold' OR NOT v_is_refused) -- It holds no refund.
                                 AND c.case_id IS DISTINCT FROM v_stored.case_id),
           bool_or(c.case_id = v_stored.case_id) IS TRUE
      INTO v_holding, v_account.has_case
      FROM payments.cases AS c
     WHERE c.merchant = p_charge.merchant AND c.order_id = p_charge.order_id AND (c.resolved_at IS NULL) IS TRUE;

    IF v_is_own THEN
        v_account := payments.decide_delivery(p_account => v_account, p_is_refused => v_is_refused,
                                              p_is_released => v_stored.released, p_holding => v_holding);
    ELSE
        v_account.reason := 'unpaid';
        v_account.can_deliver := false;
    END IF;
    RETURN payments.decide_review(
        p_account => v_account, p_stored => v_stored, p_holding => v_holding, p_now => clock_timestamp(),
        p_cause => CASE WHEN v_is_own THEN NULL WHEN p_charge.held IS NOT NULL THEN p_charge.held
                        WHEN p_order.paid_charge_id IS NULL THEN 'paid_after_close' ELSE 'second_payment' END);
END;
$function$;

COMMENT ON FUNCTION payments.describe_payment(payments.orders, payments.movements) IS
'Internal: the account of a payment. The comments of the type explain its attributes. It writes nothing.';
