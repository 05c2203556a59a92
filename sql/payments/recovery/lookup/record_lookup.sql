-- Records the result of an order's look-up. If some providers did not respond (p_unchecked), the order stays queued,
-- and a background look-up queries them again.
CREATE OR REPLACE FUNCTION payments.record_lookup(
    p_merchant    text,
    p_order_id    text,
    p_detected_at timestamptz,
    p_unchecked   text[],
    p_error       text DEFAULT NULL
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_due_at timestamptz := CASE WHEN p_unchecked <> '{}' THEN payments.rank_lookup(p_reason => 'named') END;
BEGIN
    -- Ignore the look-up if its recovery window (p_detected_at) is no longer open. For example, the database may have
    -- lost commits again during the look-up, which opens a new window. The look-up proves nothing about that newer
    -- loss.
    IF (payments.get_recovery()).detected_at IS DISTINCT FROM p_detected_at THEN
        RETURN false;
    END IF;
    -- If a provider did not respond, queue the order for a background look-up. The queue is sorted by due_at, so
    -- v_due_at is an artificial time that encodes a priority (see rank_lookup). If a background look-up has already
    -- been tried (tries > 0) and its retry is scheduled, keep the time of that retry.
    INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, unchecked, error, due_at)
    VALUES (p_order_id, p_merchant, coalesce(p_detected_at, '-infinity'), p_unchecked, left(p_error, 300), v_due_at)
    ON CONFLICT (order_id, merchant) DO UPDATE
       SET detected_at = excluded.detected_at, unchecked = p_unchecked, error = excluded.error,
           due_at = CASE WHEN l.tries > 0 AND v_due_at IS NOT NULL THEN coalesce(l.due_at, v_due_at) ELSE v_due_at END
     WHERE l.due_at IS NOT NULL OR l.detected_at <> excluded.detected_at;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.record_lookup(text, text, timestamptz, text[], text) IS
'Stores the result of a look-up for the window p_detected_at. False: that is no longer the open window.';
