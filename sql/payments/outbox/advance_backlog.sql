-- Retries a merchant's failed events early, because the merchant's endpoint has just accepted another event. Each call
-- reads one page of the backlog. All failed events of an order are handled in the same call, so that they stay in
-- sequence.
--
-- An event's first early retry needs no wait. After n early retries, the next one must wait 10 * (2^n - 1) seconds
-- from the last try: 10, 30, 70 seconds and so on. After nine early retries, this wait exceeds 1 hour. Regular retries
-- are at most 1 hour apart, so from then on the regular retry always comes first. An event that the endpoint always
-- rejects therefore gets at most nine early retries, however many other events succeed.
--
-- Locks: the events that it reschedules. Events that another transaction has locked are skipped.
CREATE OR REPLACE FUNCTION payments.advance_backlog(p_merchant text, p_after timestamptz, p_limit int)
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
    v_now      timestamptz := clock_timestamp();
    -- An event that is due within c_lease will soon be sent anyway, so skip it. This also skips events that are being
    -- sent for the first time, because claim_events sets their due_at to the claim time plus c_lease. So if the
    -- endpoint accepts every event on the first try, the query below reads no rows.
    v_after    timestamptz := greatest(p_after, v_now + c_lease);
    v_orders   text[];
    v_last     timestamptz;
    v_event    payments.outbox;
    v_retries  int;
    v_advanced int := 0;
BEGIN
    SELECT array_agg(page.order_id), max(page.due_at) INTO v_orders, v_last
      FROM (SELECT e.order_id, e.due_at
              FROM payments.outbox AS e
             WHERE e.merchant = p_merchant AND e.delivered_at IS NULL AND e.withdrawn_at IS NULL AND e.due_at > v_after
             ORDER BY e.due_at
             FETCH FIRST (p_limit) ROWS WITH TIES) AS page;
    IF v_orders IS NULL THEN
        RETURN jsonb_build_object('advanced', 0);
    END IF;
    -- The CASE stops the planner from using the index outbox_pending, which would read the whole backlog for each page.
    FOR v_event IN
        SELECT e.*
          FROM payments.outbox AS e
         WHERE e.merchant = p_merchant AND e.order_id = ANY (v_orders)
           AND CASE WHEN e.delivered_at IS NULL AND e.withdrawn_at IS NULL
                    THEN e.due_at > v_now AND (e.last_result IS NOT NULL OR e.last_attempt_at <= v_now - c_lease)
                         AND e.last_attempt_at <= v_now - c_lease * (pow(2, coalesce(e.early_retries, 0)) - 1) END
           FOR UPDATE SKIP LOCKED
    LOOP
        v_retries := coalesce(v_event.early_retries, 0) + 1;
        UPDATE payments.outbox AS e
           SET due_at = v_now, early_retries = v_retries
         WHERE e.merchant = p_merchant AND e.order_id = v_event.order_id AND e.kind = v_event.kind AND e.reference = v_event.reference
           AND e.occurrence = v_event.occurrence;
        v_advanced := v_advanced + 1;
    END LOOP;
    RETURN jsonb_build_object('advanced', v_advanced, 'next', CASE WHEN cardinality(v_orders) >= p_limit THEN v_last END);
END;
$function$;

COMMENT ON FUNCTION payments.advance_backlog(text, timestamptz, int) IS
'Looks at about p_limit events that are due later than p_after, which is null at first. Returns how many it "advanced", and in "next"
the p_after of the next page, if there may be one.';
