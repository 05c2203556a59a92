-- Reads a merchant's event feed.
--
-- An event gets no position when it is inserted, because transactions commit in any order and a reader could miss one
-- that commits late. Instead, this function numbers the committed events, for one reader at a time. An event that
-- commits late therefore gets a position after every cursor issued so far. Positions come from the clock and not from
-- a sequence or transaction ID, so they are not reused after the database is restored or moved.
--
-- The queries compare the merchant twice. COLLATE "POSIX" selects the index outbox_feed, and the plain comparison lets
-- Citus route the query.
--
-- Locks: an advisory lock on the merchant's feed, then the events that it numbers.
CREATE OR REPLACE FUNCTION payments.list_events(p_merchant text, p_after bigint, p_limit int)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    c_max_skew CONSTANT bigint := 86400000000; -- a day, in microseconds
    v_clock    bigint := (extract(epoch FROM clock_timestamp()) * 1000000)::bigint;
    v_after    bigint := p_after;
    v_position bigint;
    v_is_last  boolean;
    v_held     payments.outbox[] := ARRAY[]::payments.outbox[];
    v_event    payments.outbox;
    v_events   jsonb[] := ARRAY[]::jsonb[];
BEGIN
    IF (p_limit BETWEEN 1 AND 1000 AND p_after >= 0) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_limit must be 1 to 1000, and p_after at least 0' USING ERRCODE = 'IK101';
    END IF;
    PERFORM pg_advisory_xact_lock(962817355, hashtext(p_merchant));
    -- If the cursor matches no event, it may have been issued before the database was restored. The restored
    -- database's clock may be behind, which gives new events lower positions than the cursor. Start reading a day
    -- earlier, so that none of them is skipped.
    IF NOT EXISTS (
        SELECT 1 FROM payments.outbox AS e
         WHERE e.merchant = p_merchant AND e.merchant COLLATE "POSIX" = p_merchant AND e.feed_position = p_after) THEN
        v_after := least(p_after, v_clock) - c_max_skew;
    END IF;

    v_position := greatest(v_clock, (
        SELECT e.feed_position FROM payments.outbox AS e
         WHERE e.merchant = p_merchant AND e.merchant COLLATE "POSIX" = p_merchant AND e.feed_position IS NOT NULL
         ORDER BY e.feed_position DESC LIMIT 1));
    -- Each pass gives the new events their feed positions, and then fills the page. An event about a failed refund is
    -- held back if the refund may have succeeded after all, in a retry that the database lost (is_event_in_doubt). The
    -- next pass adds later events to the page in its place.
    LOOP
        FOR v_event IN
            SELECT n.* FROM payments.outbox AS n
             WHERE n.merchant = p_merchant AND n.merchant COLLATE "POSIX" = p_merchant AND n.feed_position IS NULL
             ORDER BY n.feed_position, n.created_at
             LIMIT p_limit
        LOOP
            v_position := v_position + 1;
            UPDATE payments.outbox AS e
               SET feed_position = v_position
             WHERE e.merchant = p_merchant AND e.order_id = v_event.order_id AND e.kind = v_event.kind AND e.reference = v_event.reference
               AND e.occurrence = v_event.occurrence;
        END LOOP;

        v_is_last := true;
        FOR v_event IN
            SELECT e.* FROM payments.outbox AS e
             WHERE e.merchant = p_merchant AND e.merchant COLLATE "POSIX" = p_merchant AND e.feed_position > v_after
             ORDER BY e.feed_position
             LIMIT p_limit - cardinality(v_events)
        LOOP
            v_after := v_event.feed_position;
            IF payments.is_event_in_doubt(p_event => v_event) THEN
                v_held := v_held || v_event;
                v_is_last := false;
            ELSE
                v_events := v_events || payments.describe_event(p_event => v_event);
            END IF;
        END LOOP;
        EXIT WHEN v_is_last;
    END LOOP;

    -- Move the events that is_event_in_doubt held back to the end of the feed. The reader can then continue past their
    -- old positions, and still gets them in a later call.
    FOREACH v_event IN ARRAY v_held LOOP
        v_position := v_position + 1;
        UPDATE payments.outbox AS e
           SET feed_position = v_position
         WHERE e.merchant = p_merchant AND e.order_id = v_event.order_id AND e.kind = v_event.kind AND e.reference = v_event.reference
           AND e.occurrence = v_event.occurrence;
    END LOOP;
    IF cardinality(v_events) > 0 AND current_setting('synchronous_standby_names') <> '' THEN -- Waits for the standby, as guard.claim does.
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN to_jsonb(v_events);
END;
$function$;

COMMENT ON FUNCTION payments.list_events(text, bigint, int) IS
'Returns up to p_limit events after the feed position p_after, as a JSON array; 0 is the start. After a restore it may repeat events.
An event whose refund reads in_doubt after lost commits is returned only when that doubt has ended.';
