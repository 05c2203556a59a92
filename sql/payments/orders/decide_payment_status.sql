-- Decides what has become of the buyer's money, for an order that is not deliverable. Each payment has the status of
-- its account, also an extra one. The order gets the first of these that any of its charges has:
--   under_review  Staff or the bank must decide.
--   refunding     All that is left is on its way back, or payonce will send it by itself.
--   confirming    The buyer may be paying at this moment, without doing anything more.
--   resolved      Staff have written off what is left.
--   refunded      Refunds, repayments and lost disputes have returned everything.
-- An order without a payment is under_review while a case names it. Otherwise it is confirming, or closed once it takes
-- no new charge, or unpaid.
CREATE OR REPLACE FUNCTION payments.decide_payment_status(p_order payments.orders)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_ranks     CONSTANT text[] := ARRAY['under_review', 'refunding', 'confirming', 'resolved', 'refunded'];
    c_owing     CONSTANT text[] := payments.list_case_kinds(p_trait => 'may_owe');
    v_cases     record;
    v_charges   record;
    v_account   payments.payment_account;
    v_is_closed boolean;
    v_rank      int;
BEGIN
    -- A case about an order that did not exist yet is filed under the shared provider account.
    SELECT count(*) > 0 AS is_open, bool_or(c.kind = ANY (c_owing)) AS is_owing INTO v_cases
      FROM payments.cases AS c
     WHERE c.order_id = p_order.order_id AND (c.resolved_at IS NULL) IS TRUE
       AND c.merchant IN (p_order.merchant, CASE WHEN p_order.listed THEN p_order.merchant ELSE '' END);
    SELECT bool_or(payments.blocks_order(p_charge => ROW(m.*))) AS is_debiting, bool_or(m.submitted) AS is_submitted,
           bool_or(m.status = 'succeeded' AND m.held IS NULL) AS is_paid, bool_or(m.status = 'succeeded') AS has_money
      INTO v_charges
      FROM payments.movements AS m
     WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id
       AND (m.kind = 'charge' AND m.status <> 'failed') IS TRUE;
    IF v_cases.is_owing OR v_cases.is_open AND (v_charges.is_debiting OR v_charges.is_paid IS NOT TRUE) THEN
        RETURN 'under_review';
    END IF;
    v_is_closed := (p_order.status = 'closed' OR p_order.cancelled_at IS NOT NULL
                    OR p_order.expires_at <= clock_timestamp() AND v_charges.is_submitted IS NOT TRUE) IS TRUE;
    v_rank := CASE WHEN v_charges.is_debiting THEN array_position(c_ranks, 'confirming') END;
    IF v_charges.has_money THEN
        FOR v_account IN SELECT * FROM payments.list_payments(p_order => p_order) LOOP
            IF v_account.is_due AND (payments.decide_next_step(p_order => p_order, p_account => v_account)).step
                IN ('recovering', 'case_due')
            THEN
                RETURN 'under_review';
            END IF;
            -- A held payment that has ended says nothing of an order that can still be paid, or if it was not ours.
            CONTINUE WHEN v_account.held IS NOT NULL AND v_account.status NOT IN ('under_review', 'refunding')
                AND (NOT v_is_closed OR v_account.hold IN ('provisional', 'unverified_payment'));
            -- A Citus coordinator can find the order deliverable by now.
            v_rank := least(v_rank, array_position(c_ranks, replace(v_account.status, 'paid', 'confirming')));
        END LOOP;
    END IF;
    RETURN coalesce(c_ranks[v_rank], CASE WHEN v_is_closed THEN 'closed' ELSE 'unpaid' END);
END;
$function$;

COMMENT ON FUNCTION payments.decide_payment_status(payments.orders) IS
'Internal: the payment_status of an order that is not deliverable. It writes nothing.';
