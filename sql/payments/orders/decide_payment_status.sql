-- Decides what has become of the buyer's money, for an order that is not deliverable. Each charge that has not failed
-- gets a status, also an extra payment. The order gets the first of these that any of its charges has:
--   under_review  Staff or the bank must decide.
--   refunding     All that is left is on its way back, or payonce will send it by itself.
--   confirming    The buyer may be paying at this moment, without doing anything more.
--   resolved      Money is left on record, and staff have closed its case.
--   refunded      Refunds, repayments and lost disputes have returned everything.
-- An order without a payment is under_review while it has an open case, and otherwise confirming, closed or unpaid.
CREATE OR REPLACE FUNCTION payments.decide_payment_status(p_order payments.orders)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_owing  CONSTANT text[] := payments.list_case_kinds(p_trait => 'may_owe');
    v_cases  record;
    v_charge payments.movements;
    v_sums   record;
    v_step   text;
    v_found  text[] := ARRAY[]::text[];
BEGIN
    SELECT bool_or(c.resolved_at IS NULL) AS is_open, bool_or(c.resolved_by IS NOT NULL) AS is_decided,
           bool_or(c.resolved_at IS NULL AND c.kind = ANY (c_owing)) AS is_owing
      INTO v_cases
      FROM payments.cases AS c WHERE c.merchant = p_order.merchant AND c.order_id = p_order.order_id;
    IF v_cases.is_owing THEN
        RETURN 'under_review';
    END IF;
    FOR v_charge IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id
           AND (m.kind = 'charge' AND m.status <> 'failed') IS TRUE
    LOOP
        IF v_charge.status <> 'succeeded' THEN
            CONTINUE WHEN payments.blocks_order(p_charge => v_charge) IS NOT TRUE;
            v_found := v_found || CASE WHEN v_cases.is_open THEN 'under_review' ELSE 'confirming' END;
            CONTINUE;
        END IF;
        v_sums := payments.sum_remainder(p_charge => v_charge);
        IF v_sums.is_disputed AND (payments.sum_repayments(p_charge => v_charge)).final < v_charge.amount THEN
            RETURN 'under_review';
        ELSIF v_sums.remainder = 0 THEN
            v_found := v_found || CASE WHEN v_sums.refunding > 0 THEN 'refunding' ELSE 'refunded' END;
        ELSIF v_charge.movement_id = p_order.paid_charge_id THEN
            -- decide_next_step reads a later snapshot, so none means that the refund has just succeeded.
            v_step := (payments.decide_next_step(p_order => p_order)).step;
            v_found := v_found || CASE
                WHEN p_order.refused_at IS NOT NULL AND v_step IN ('refund_due', 'refunding', 'none') THEN 'refunding'
                WHEN v_step = 'kept' THEN 'resolved' ELSE 'under_review' END;
        ELSE
            -- An extra payment always gets a refund or a case. A payment without either has succeeded since p_order
            -- was read, which can happen on a Citus coordinator, where each query has its own snapshot.
            v_found := v_found || CASE WHEN v_cases.is_open THEN 'under_review'
                                       WHEN v_cases.is_decided THEN 'resolved' ELSE 'confirming' END;
        END IF;
    END LOOP;
    RETURN CASE WHEN 'under_review' = ANY (v_found) THEN 'under_review'
                WHEN 'refunding' = ANY (v_found) THEN 'refunding'
                WHEN 'confirming' = ANY (v_found) THEN 'confirming'
                WHEN 'resolved' = ANY (v_found) THEN 'resolved'
                WHEN 'refunded' = ANY (v_found) THEN 'refunded'
                WHEN v_cases.is_open THEN 'under_review'
                WHEN p_order.status = 'closed' THEN 'closed' ELSE 'unpaid' END;
END;
$function$;

COMMENT ON FUNCTION payments.decide_payment_status(payments.orders) IS
'Internal: the payment_status of an order that is not deliverable. It writes nothing.';
