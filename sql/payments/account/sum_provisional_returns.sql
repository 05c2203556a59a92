-- Adds up a payment's provisional movements, which only a statement shows. Each counts while the provider's own reports
-- say otherwise:
--   refunded   Refunds that are unknown or stored as failed, less those that a later line reverses.
--   came_back  Reversals of refunds that are stored as having reached the buyer.
--   contested  Chargebacks of a payment without a reported dispute, less those that a later line returns.
--   lost       The same, once staff have closed the case, because no provider reports the result of such a chargeback.
CREATE OR REPLACE FUNCTION payments.sum_provisional_returns(
    p_charge      payments.movements,
    OUT refunded  bigint,
    OUT came_back bigint,
    OUT contested bigint,
    OUT lost      bigint
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_taken       bigint;
    v_is_open     boolean;
    v_is_reported boolean;
BEGIN
    SELECT greatest(sum(CASE WHEN m.kind = 'provisional_refund' THEN m.amount::bigint ELSE -m.amount END)
                    FILTER (WHERE starts_with(m.kind, 'provisional_refund')
                              AND coalesce(named.status = 'failed', m.named_id IS NULL)), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE m.kind = 'provisional_refund_reversal'
                                            AND named.status = 'succeeded' AND named.destination IS NULL), 0)::bigint,
           greatest(sum(CASE m.kind WHEN 'provisional_dispute' THEN m.amount::bigint
                                    WHEN 'provisional_dispute_reversal' THEN -m.amount END), 0)::bigint,
           bool_or(m.kind = 'provisional_dispute' AND m.status = 'pending'), bool_or(m.kind = 'dispute')
      INTO refunded, came_back, v_taken, v_is_open, v_is_reported
      FROM payments.movements AS m
      LEFT JOIN payments.movements AS named
        ON named.merchant = m.merchant AND named.order_id = m.order_id AND named.movement_id = m.named_id
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id;
    contested := CASE WHEN v_is_open AND NOT v_is_reported THEN v_taken ELSE 0 END;
    lost := CASE WHEN NOT v_is_open AND NOT v_is_reported THEN v_taken ELSE 0 END;
END;
$function$;

COMMENT ON FUNCTION payments.sum_provisional_returns(payments.movements) IS
'Internal: the part of sum_returns that only statements show.';
