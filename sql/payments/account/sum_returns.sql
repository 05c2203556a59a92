-- Adds up what has gone back of one payment, and what is on its way. It fills only the facts of a payment_account.
-- describe_payment derives the rest.
CREATE OR REPLACE FUNCTION payments.sum_returns(p_charge payments.movements)
RETURNS payments.payment_account
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_sums     payments.payment_account;
    v_ids      text[];
    v_arrived  text[];
    v_disputes bigint;
    v_cases    record;
BEGIN
    SELECT coalesce(sum(m.amount) FILTER (WHERE s.state = 'refunded'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'underway'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'underway' AND m.status <> 'pending'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'underway' AND m.status <> 'pending'
                                            AND m.origin = 'automatic'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'underway' AND m.origin = 'external'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'stranded'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE m.kind = 'refund' AND s.state <> 'failed'
                                            AND m.origin <> 'manual'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'lost'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'contested'), 0)::bigint,
           coalesce(sum(greatest(m.amount + coalesce(m.reinstated, 0) - p_charge.amount, 0))
                        FILTER (WHERE s.state IN ('lost', 'contested')), 0)::bigint,
           count(*) FILTER (WHERE m.kind = 'dispute'), array_agg(m.movement_id::text),
           array_agg(m.movement_id::text) FILTER (WHERE s.state = 'refunded')
      INTO v_sums.refunded, v_sums.underway, v_sums.running, v_sums.awaited, v_sums.external, v_sums.stranded,
           v_sums.at_provider, v_sums.lost, v_sums.contested, v_sums.exchange, v_disputes, v_ids, v_arrived
      FROM payments.movements AS m,
           LATERAL (SELECT CASE
               WHEN m.status = 'failed' THEN 'failed'
               WHEN m.kind = 'dispute' THEN CASE WHEN m.status = 'succeeded' THEN 'lost' ELSE 'contested' END
               WHEN m.destination = 'merchant' THEN 'redirected'
               WHEN m.status = 'succeeded' THEN 'refunded'
               WHEN m.destination = 'waiting' THEN 'stranded'
               ELSE 'underway' END) AS s (state)
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id;

    -- Only a statement shows some refunds, chargebacks and failures of refunds, so each has a case and no movement. It
    -- counts also after an operator has resolved that case. Its amount is negative if money went to the buyer.
    SELECT greatest(-sum(l.amount) FILTER (WHERE c.kind = 'unknown_refund' AND l.is_about), 0)::bigint AS unrecorded,
           greatest(-sum(l.amount) FILTER (WHERE c.kind = 'disputed' AND l.is_about AND v_disputes = 0), 0)::bigint
               AS charged_back,
           bool_or(c.kind = 'disputed' AND c.resolved_at IS NULL) AS is_contested,
           coalesce(sum(l.amount) FILTER (WHERE c.kind = 'refund_failed' AND c.charge_id = ANY (v_arrived)), 0)::bigint
               AS bounced,
           coalesce(sum(c.written_off) FILTER (WHERE c.charge_id = ANY (v_ids || p_charge.movement_id::text)),
                    0)::bigint AS written_off
      INTO v_cases
      FROM payments.cases AS c,
           LATERAL (SELECT (c.detail ->> 'amount')::bigint,
                           (c.detail ->> 'provider', c.detail ->> 'currency') = (p_charge.provider, p_charge.currency)
                           AND (c.detail ->> 'trade_no' = p_charge.trade_no OR c.detail ->> 'number' = p_charge.number)
                   ) AS l (amount, is_about)
     WHERE c.merchant = p_charge.merchant AND c.order_id = p_charge.order_id
       AND (c.resolved_at IS NULL OR c.resolved_by IS NOT NULL) IS TRUE
       -- A refund that has since got a movement keeps its case until statement_review next runs.
       AND NOT EXISTS (
           SELECT 1 FROM payments.movements AS m
            WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
              AND (c.kind = 'unknown_refund' AND m.kind = 'refund' AND m.status <> 'failed' AND m.origin <> 'manual'
                   AND (m.movement_id = c.charge_id OR c.detail ->> 'refund_no' IN (m.number, m.trade_no)
                        OR m.origin = 'external' AND m.amount >= abs(l.amount) AND m.created_at > c.opened_at))
                  IS TRUE);
    v_sums.charge_id := p_charge.movement_id;
    v_sums.provider := p_charge.provider;
    v_sums.paid := p_charge.amount::bigint;
    v_sums.unrecorded := v_cases.unrecorded;
    v_sums.refunded := v_sums.refunded + v_cases.unrecorded - v_cases.bounced;
    v_sums.at_provider := v_sums.at_provider + v_cases.unrecorded;
    v_sums.written_off := v_cases.written_off;
    -- No provider reports the result of such a chargeback. It counts as open while its case is, and then as lost.
    IF v_cases.is_contested THEN
        v_sums.contested := v_sums.contested + v_cases.charged_back;
    ELSE
        v_sums.lost := v_sums.lost + v_cases.charged_back;
    END IF;
    RETURN v_sums;
END;
$function$;

COMMENT ON FUNCTION payments.sum_returns(payments.movements) IS
'Internal: the sums of the refunds, repayments, disputes and write-offs of a succeeded charge.';
