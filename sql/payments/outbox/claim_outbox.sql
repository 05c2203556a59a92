-- Takes messages for delivery. One that is not marked delivered comes back
-- after a growing wait: 10 seconds, doubled each time, an hour at the most.
-- A case may name an order that is not here.
-- Locks: the rows it takes, until the transaction ends; skips locked ones, so
-- that several servers deliver side by side.
CREATE OR REPLACE FUNCTION payments.claim_outbox(p_batch int DEFAULT 20, p_cases boolean DEFAULT false)
RETURNS TABLE (
    order_id  text,
    kind      text,
    reference text,
    payload   jsonb,
    attempts  int
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    WITH due AS (
        SELECT d.order_id, d.kind, d.reference
          FROM payments.outbox AS d
         WHERE d.delivered_at IS NULL AND d.withdrawn_at IS NULL AND d.due_at <= v_now AND (p_cases OR d.kind <> 'case_opened')
         ORDER BY d.due_at
         LIMIT p_batch
           FOR UPDATE SKIP LOCKED
    )
    UPDATE payments.outbox AS e
       SET attempts = e.attempts + 1,
           due_at = v_now + least(interval '10 seconds' * pow(2, least(e.attempts, 20)), interval '1 hour')
      FROM due
      LEFT JOIN payments.orders AS o ON o.order_id = due.order_id
      LEFT JOIN payments.movements AS m ON m.order_id = due.order_id AND m.movement_id = due.reference
     WHERE e.order_id = due.order_id AND e.kind = due.kind AND e.reference = due.reference
    RETURNING e.order_id, e.kind, e.reference,
              CASE
                  WHEN e.kind = 'order_confirmation' THEN jsonb_build_object(
                      'order_id', o.order_id, 'charge_id', o.paid_charge_id, 'amount', o.amount, 'currency', o.currency)
                  WHEN e.kind = 'order_closed' THEN jsonb_build_object(
                      'order_id', o.order_id, 'amount', o.amount, 'currency', o.currency, 'cancelled', o.cancelled_at IS NOT NULL)
                  WHEN e.kind = 'payment_not_taken' THEN jsonb_build_object(
                      'order_id', o.order_id, 'charge_id', m.movement_id, 'amount', m.amount, 'currency', m.currency)
                  WHEN e.kind = 'case_opened' THEN (
                      SELECT jsonb_strip_nulls(jsonb_build_object(
                                 'case_id', c.case_id, 'kind', c.kind, 'order_id', c.order_id, 'charge_id', c.charge_id,
                                 'provider', coalesce(c.detail ->> 'provider', t.provider), 'currency', coalesce(c.detail ->> 'currency', o.currency),
                                 'detail', c.detail, 'opened_at', c.opened_at, 'resolved_at', c.resolved_at))
                        FROM payments.cases AS c
                        LEFT JOIN payments.movements AS t ON t.order_id = c.order_id AND t.movement_id = c.charge_id
                       WHERE c.kind = split_part(e.reference, ':', 1) AND c.order_id = e.order_id
                         AND payments.case_message(p_kind => c.kind, p_order_id => c.order_id, p_event_key => c.event_key) = e.reference)
                  WHEN m.kind = 'dispute' THEN jsonb_strip_nulls(jsonb_build_object(
                      'order_id', o.order_id, 'charge_id', m.of_id, 'dispute_id', m.trade_no, 'amount', m.amount, 'currency', m.currency)
                      || (SELECT coalesce(jsonb_object_agg(d.key, d.value), '{}')
                            FROM payments.cases AS c, jsonb_each(c.detail) AS d
                           WHERE c.kind = 'dispute' AND c.order_id = m.order_id AND c.event_key = m.trade_no
                             AND d.key IN ('reason', 'respond_by')))
                  ELSE jsonb_strip_nulls(jsonb_build_object(
                      'order_id', o.order_id, 'refund_id', m.movement_id, 'amount', m.amount, 'currency', m.currency,
                      'failure_code', m.failure_code))
              END,
              e.attempts;
END;
$function$;

COMMENT ON FUNCTION payments.claim_outbox(int, boolean) IS
'Takes at most p_batch messages for delivery; call outbox_delivered for each that its receiver took. The others come back
after 10 seconds, doubled each time, an hour at the most. Deliver kind, order_id and reference along: together they
identify the message. p_cases: those of kind case_opened too, for a caller that adds what to do about the case.';
