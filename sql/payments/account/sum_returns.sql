-- Adds up what has gone back of one payment, and what is on its way. It reads only the payment's movements.
CREATE OR REPLACE FUNCTION payments.sum_returns(p_charge payments.movements)
RETURNS payments.payment_sums
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_sums            payments.payment_sums;
    v_has_provisional boolean;
    v_listed          record;
BEGIN
    SELECT coalesce(sum(m.amount) FILTER (WHERE s.state = 'refunded'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'underway'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'underway' AND m.status <> 'pending'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'underway' AND m.status <> 'pending'
                                            AND m.origin = 'automatic'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'underway' AND m.origin = 'external'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'waiting'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE m.kind = 'refund' AND s.state <> 'failed'
                                            AND m.origin <> 'manual'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'lost'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE s.state = 'contested'), 0)::bigint,
           coalesce(sum(greatest(m.amount + coalesce(m.reinstated, 0) - p_charge.amount, 0))
                    FILTER (WHERE s.state IN ('lost', 'contested')), 0)::bigint,
           bool_or(s.state = 'provisional')
      INTO v_sums.refunded, v_sums.underway, v_sums.running, v_sums.awaited, v_sums.external, v_sums.waiting,
           v_sums.at_provider, v_sums.lost, v_sums.contested, v_sums.exchange, v_has_provisional
      FROM payments.movements AS m,
           LATERAL (SELECT CASE
               WHEN m.kind NOT IN ('refund', 'dispute') THEN 'provisional'
               WHEN m.status = 'failed' THEN 'failed'
               WHEN m.kind = 'dispute' THEN CASE WHEN m.status = 'succeeded' THEN 'lost' ELSE 'contested' END
               WHEN m.destination = 'merchant' THEN 'redirected'
               WHEN m.status = 'succeeded' THEN 'refunded'
               WHEN m.destination = 'waiting' THEN 'waiting'
               ELSE 'underway' END) AS s (state)
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id;
    v_sums.paid := p_charge.amount::bigint;
    v_sums.overflow := 0;
    v_sums.unrecorded := 0;
    IF v_has_provisional IS NOT TRUE THEN
        RETURN v_sums;
    END IF;

    v_listed := payments.sum_provisional_returns(p_charge => p_charge);
    v_sums.unrecorded := v_listed.refunded;
    v_sums.refunded := v_sums.refunded + v_listed.refunded - v_listed.came_back;
    v_sums.at_provider := v_sums.at_provider + v_listed.refunded;
    v_sums.contested := v_sums.contested + v_listed.contested;
    v_sums.lost := v_sums.lost + v_listed.lost;
    RETURN v_sums;
END;
$function$;

COMMENT ON FUNCTION payments.sum_returns(payments.movements) IS
'Internal: the sums of the refunds, repayments and disputes of a payment.';
