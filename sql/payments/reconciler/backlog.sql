-- Counts the work that waits for the reconciler, for webhook delivery and for review.
--
-- The events of a shop that neither polls nor takes webhooks wait for ever. So at most c_events are read, and a larger
-- number is PostgreSQL's estimate. A Citus coordinator has no such estimate, and counts them all.
CREATE OR REPLACE FUNCTION payments.backlog()
RETURNS TABLE (
    due_charges       bigint,
    oldest_due_charge timestamptz,
    due_refunds       bigint,
    oldest_due_refund timestamptz,
    undelivered       bigint,
    oldest_effect     timestamptz,
    open_cases        bigint,
    oldest_case       timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
AS $function$
DECLARE
    c_events   CONSTANT int := 10000;
    v_now      timestamptz := clock_timestamp();
    v_refusals bigint;
    v_oldest   timestamptz;
BEGIN
    SELECT count(*) FILTER (WHERE m.kind = 'charge'), min(m.due_at) FILTER (WHERE m.kind = 'charge'),
           count(*) FILTER (WHERE m.kind <> 'charge'), min(m.due_at) FILTER (WHERE m.kind <> 'charge')
      INTO due_charges, oldest_due_charge, due_refunds, oldest_due_refund
      FROM payments.movements AS m WHERE m.due_at <= v_now;
    SELECT count(*), min(r.due_at) INTO v_refusals, v_oldest FROM payments.returns AS r WHERE r.due_at <= v_now;
    due_refunds := due_refunds + v_refusals;
    oldest_due_refund := least(oldest_due_refund, v_oldest);
    SELECT count(*), min(e.created_at) INTO undelivered, oldest_effect
      FROM (SELECT e.created_at FROM payments.outbox AS e
             WHERE coalesce(e.delivered_at, e.withdrawn_at) IS NULL AND (e.feed_position IS NULL OR e.attempts > 0)
             ORDER BY e.created_at LIMIT c_events) AS e;
    IF undelivered = c_events AND payments.get_node_role() = 'single' THEN
        SELECT greatest(undelivered, max(c.reltuples)::bigint) INTO undelivered
          FROM pg_class AS c WHERE c.oid = to_regclass('payments.outbox_undelivered');
    ELSIF undelivered = c_events THEN
        SELECT count(*) INTO undelivered FROM payments.outbox AS e
         WHERE coalesce(e.delivered_at, e.withdrawn_at) IS NULL AND (e.feed_position IS NULL OR e.attempts > 0);
    END IF;
    SELECT count(*), min(s.opened_at) INTO open_cases, oldest_case
      FROM payments.cases AS s WHERE s.resolved_at IS NULL;
    RETURN NEXT;
END;
$function$;

COMMENT ON FUNCTION payments.backlog() IS
'One row: how many charges and refunds are past the time of their next inquiry and since when, how many messages to the shop
are not delivered and since when, how many cases wait for a person and since when. For operators and a once-a-minute metric.';
