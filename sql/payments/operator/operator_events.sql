-- Lists the events of one order, or else the events that wait for delivery.
CREATE OR REPLACE FUNCTION payments.operator_events(p_merchant text, p_order_id text, p_limit int)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_event  payments.outbox;
    v_events jsonb[] := ARRAY[]::jsonb[];
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 10000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 10000' USING ERRCODE = 'IK014';
    END IF;
    FOR v_event IN
        SELECT e.*
          FROM payments.outbox AS e
         WHERE (p_merchant IS NULL OR e.merchant = p_merchant)
           AND (e.order_id = p_order_id
                OR p_order_id IS NULL AND coalesce(e.delivered_at, e.withdrawn_at) IS NULL
                   AND (e.feed_position IS NULL OR e.attempts > 0))
         ORDER BY e.created_at
         LIMIT p_limit
    LOOP
        v_events := v_events || payments.describe_event(p_event => v_event);
    END LOOP;
    RETURN to_jsonb(v_events);
END;
$function$;

COMMENT ON FUNCTION payments.operator_events(text, text, int) IS
'For operators: events with their delivery state, oldest first, as a JSON array. A null p_merchant means all merchants.
Raises IK014 for a limit out of range.';
