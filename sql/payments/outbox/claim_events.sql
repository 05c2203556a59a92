-- Claims a merchant's due events for delivery. It claims the events of one order oldest first, except that a failing
-- event blocks the later ones only for a limited time (c_hold).
--
-- Locks: the claimed rows. Events that another transaction has locked are skipped, so several servers can deliver
-- concurrently.
CREATE OR REPLACE FUNCTION payments.claim_events(p_merchant text, p_listed boolean, p_limit int)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
AS $function$
DECLARE
    c_lease CONSTANT interval := interval '10 seconds';
    -- An undelivered event blocks the later events of its order in two phases:
    --   - For c_hold after its first try, it always blocks them. With 55 seconds plus the polling interval, they are
    --     delayed by less than a minute.
    --   - After that, it blocks them only while its own retry is due or running. So if several events of an order are
    --     due at once, as in a backlog, they are still sent oldest first.
    c_hold  CONSTANT interval := interval '55 seconds';
    v_now    timestamptz := clock_timestamp();
    v_due_at timestamptz;
    v_event  payments.outbox;
    v_events jsonb[] := ARRAY[]::jsonb[];
BEGIN
    FOR v_event IN
        SELECT d.*
          FROM payments.outbox AS d
         WHERE d.merchant = p_merchant AND d.delivered_at IS NULL AND d.withdrawn_at IS NULL AND d.due_at <= v_now
           AND (p_listed OR NOT coalesce(
               (SELECT o.listed FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = d.order_id),
               d.merchant <> '' AND d.order_id <> ''))
           AND (SELECT bool_or(b.last_result IS NULL AND b.last_attempt_at > v_now - c_lease
                               OR b.withdrawn_at IS NULL AND (b.attempts = 0 OR b.first_attempt_at > v_now - c_hold OR b.due_at <= v_now))
                       FILTER (WHERE b.created_at < d.created_at AND b.delivered_at IS NULL)
                  FROM payments.outbox AS b
                 WHERE b.merchant = p_merchant AND b.order_id = d.order_id) IS NOT TRUE
         ORDER BY d.due_at
         LIMIT p_limit
           FOR UPDATE SKIP LOCKED
    LOOP
        IF payments.is_event_in_doubt(p_event => v_event) THEN
            UPDATE payments.outbox AS e
               SET due_at = v_now + c_lease
             WHERE e.merchant = p_merchant AND e.order_id = v_event.order_id AND e.kind = v_event.kind AND e.reference = v_event.reference
               AND e.occurrence = v_event.occurrence;
            CONTINUE;
        END IF;
        v_due_at := v_now + least(c_lease * pow(2, least(v_event.attempts, 20)), interval '1 hour');
        UPDATE payments.outbox AS e
           SET attempts = e.attempts + 1, due_at = v_due_at, first_attempt_at = coalesce(e.first_attempt_at, v_now),
               last_attempt_at = v_now, last_result = NULL
         WHERE e.merchant = p_merchant AND e.order_id = v_event.order_id AND e.kind = v_event.kind AND e.reference = v_event.reference
           AND e.occurrence = v_event.occurrence;
        v_events := v_events || payments.describe_event(p_event => v_event);
    END LOOP;
    RETURN to_jsonb(v_events);
END;
$function$;

COMMENT ON FUNCTION payments.claim_events(text, boolean, int) IS
'Returns up to p_limit events as a JSON array; call record_delivery for each. An undelivered event is due again after 10 seconds,
doubling up to an hour. p_listed = false leaves out the events that belong to a listed merchant''s own endpoint. An event
whose refund reads in_doubt after lost commits is postponed, which does not count as an attempt.';
