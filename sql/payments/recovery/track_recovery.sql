-- One step of a server's recovery work. Outside a window it writes the heartbeat. Inside, it queues
-- the next orders that may have a lost payment, or ends the window once all is done.
CREATE OR REPLACE FUNCTION payments.track_recovery(p_length interval, p_lists text[], p_batch int DEFAULT 2000)
RETURNS payments.recoveries
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_window payments.recoveries := payments.get_recovery();
    v_last   text COLLATE "C";
BEGIN
    IF v_window.detected_at IS NULL THEN
        UPDATE payments.installation AS i SET heartbeat_at = v_now WHERE i.only_row;
        DELETE FROM payments.order_lookups AS l
         WHERE l.due_at IS NULL AND l.order_id = ANY (ARRAY(
                   SELECT d.order_id FROM payments.order_lookups AS d WHERE d.due_at IS NULL ORDER BY d.order_id LIMIT p_batch));
        RETURN NULL;
    END IF;

    SELECT * INTO STRICT v_window FROM payments.recoveries AS r WHERE r.detected_at = v_window.detected_at FOR NO KEY UPDATE;
    v_window.ends_after := greatest(v_window.ends_after, v_window.detected_at + p_length);
    IF v_window.swept_to IS NOT NULL THEN
        SELECT max(b.order_id) INTO v_last
          FROM (SELECT o.order_id FROM payments.orders AS o WHERE o.order_id > v_window.swept_to ORDER BY o.order_id LIMIT p_batch) AS b;
        -- Orders that were unpaid when the loss began, also those that have expired or been paid since.
        INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, due_at)
        SELECT o.order_id, o.merchant, v_window.detected_at, v_now
          FROM payments.orders AS o
         WHERE o.order_id > v_window.swept_to AND o.order_id <= v_last AND (o.status IN ('pending', 'processing') OR o.updated_at >= v_window.since)
        ON CONFLICT (order_id, merchant) DO UPDATE SET detected_at = excluded.detected_at, unchecked = NULL, tries = 0, due_at = excluded.due_at
         WHERE l.detected_at <> excluded.detected_at;
    ELSIF v_now >= v_window.ends_after AND v_window.listed @> p_lists
        AND NOT EXISTS (SELECT 1 FROM payments.order_lookups AS l WHERE l.due_at IS NOT NULL)
    THEN
        PERFORM payments.end_recovery();
        RETURN NULL;
    END IF;
    UPDATE payments.recoveries AS r SET swept_to = v_last, ends_after = v_window.ends_after WHERE r.detected_at = v_window.detected_at
    RETURNING r.* INTO v_window;
    RETURN v_window;
END;
$function$;

COMMENT ON FUNCTION payments.track_recovery(interval, text[], int) IS
'Returns the open recovery window, or null. Call it again while swept_to is set. p_length: the least length of a window. p_lists: the
lists that must be applied before it ends.';
