-- Adds up how much of a payment has been repaid, and how much is left to refund. It counts payonce's own refunds,
-- refunds from the provider's dashboard, repayments that an operator recorded, and disputes. Those that are still in
-- progress count too.
CREATE OR REPLACE FUNCTION payments.sum_repayments(
    p_charge       payments.movements,
    OUT refunded   bigint,
    OUT unrecorded bigint,
    OUT disputed   bigint,
    OUT lost       bigint,
    OUT final      bigint,
    OUT running    boolean,
    OUT refundable bigint
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_has_dispute boolean;
    v_charged     bigint;
BEGIN
    SELECT coalesce(sum(m.amount) FILTER (WHERE m.kind = 'refund' AND m.status <> 'failed'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE m.kind = 'dispute' AND m.status <> 'failed'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE m.kind = 'dispute' AND m.status = 'succeeded'), 0)::bigint,
           coalesce(sum(m.amount) FILTER (WHERE m.status = 'succeeded'), 0)::bigint,
           bool_or(m.kind = 'refund' AND m.status IN ('processing', 'in_doubt')) IS TRUE, bool_or(m.kind = 'dispute') IS TRUE
      INTO refunded, disputed, lost, final, running, v_has_dispute
      FROM payments.movements AS m
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id;

    -- Some refunds and chargebacks appear only on a statement, so payonce has a case for them but no movement. Add up
    -- the amounts of these cases, including cases that an operator has resolved. Each amount is copied from a
    -- statement line: it is negative if money went to the buyer, and positive if the money came back.
    SELECT greatest(-sum(l.amount) FILTER (WHERE c.kind = 'unknown_refund'), 0)::bigint,
           greatest(-sum(l.amount) FILTER (WHERE c.kind = 'disputed' AND NOT v_has_dispute), 0)::bigint
      INTO unrecorded, v_charged
      FROM payments.cases AS c, LATERAL (SELECT (c.detail ->> 'amount')::bigint) AS l (amount)
     WHERE c.merchant = p_charge.merchant AND c.order_id = p_charge.order_id AND c.kind IN ('unknown_refund', 'disputed')
       AND (c.resolved_at IS NULL OR c.resolved_by IS NOT NULL)
       AND (c.detail ->> 'provider', c.detail ->> 'currency') = (p_charge.provider, p_charge.currency)
       AND (c.detail ->> 'trade_no' = p_charge.trade_no OR c.detail ->> 'number' = p_charge.number)
       -- Skip a case whose refund has meanwhile got a row in movements, or the refund would be counted twice. Such a
       -- case stays open until statement_review next runs.
       AND NOT EXISTS (SELECT 1 FROM payments.movements AS m
                        WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
                          AND (c.kind = 'unknown_refund' AND m.kind = 'refund' AND m.status <> 'failed' AND m.origin <> 'manual'
                               AND (m.movement_id = c.charge_id OR c.detail ->> 'refund_no' IN (m.number, m.trade_no)
                                    OR m.origin = 'external' AND m.amount >= abs(l.amount) AND m.created_at > c.opened_at)) IS TRUE);
    refunded := refunded + unrecorded;
    disputed := disputed + v_charged;
    refundable := CASE WHEN disputed > 0 THEN 0::bigint ELSE greatest(p_charge.amount - refunded, 0) END;
END;
$function$;

COMMENT ON FUNCTION payments.sum_repayments(payments.movements) IS
'Internal: refunded: the refunds that have not failed, with the unrecorded ones that only a statement shows. disputed: the open and the
lost disputes. final: the successful refunds and lost disputes. running: a refund has no result yet. refundable: what a new refund may
take; 0 while the payment is disputed, or if p_charge is null.';
