-- Does one step of a server's recovery work. Outside a recovery window, it writes the installation's heartbeat. Inside
-- a window, it continues the sweep through all orders: it reads the next batch, and queues a look-up at the providers
-- for each order that may have a lost payment.
--
-- Once the sweep is done and the window's minimum length has passed, one of two things happens:
--   - The window ends if no look-up is queued and the providers' event lists named in p_lists have been read.
--   - Otherwise the window is "narrowed": it stays open, but delays only the requests for accounts and orders that have
--     not been checked yet.
CREATE OR REPLACE FUNCTION payments.track_recovery(
    p_length   interval,
    p_lists    text[],
    p_batch    int DEFAULT 2000,
    p_node     text DEFAULT '',
    p_optional text[] DEFAULT NULL
)
RETURNS payments.recovery
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, other_warnings = off
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_window payments.recovery := payments.get_recovery();
    v_last   text COLLATE "C";
    v_queue  text := payments.build_node_source(p_table => 'payments.order_lookups', p_node => p_node);
    v_orders text;
    v_row    payments.order_lookups;
    v_busy   boolean;
BEGIN
    IF v_window.awaited IS NOT NULL THEN
        RETURN NULL;
    ELSIF v_window.detected_at IS NULL OR v_window.narrowed_at IS NOT NULL THEN
        UPDATE payments.installation AS i SET heartbeat_at = v_now WHERE i.only_row;
    END IF;
    IF v_window.detected_at IS NULL THEN
        FOR v_row IN EXECUTE format('SELECT l.order_id, l.merchant FROM %s AS l WHERE l.due_at IS NULL ORDER BY l.order_id LIMIT $1', v_queue) USING p_batch LOOP
            DELETE FROM payments.order_lookups AS l WHERE l.merchant = v_row.merchant AND l.order_id = v_row.order_id AND l.due_at IS NULL;
        END LOOP;
        RETURN NULL;
    END IF;

    SELECT * INTO STRICT v_window FROM payments.recoveries AS r WHERE r.detected_at = v_window.detected_at FOR NO KEY UPDATE;
    v_window.ends_after := greatest(v_window.ends_after, v_window.detected_at + p_length);
    PERFORM payments.add_list(p_window => v_window, p_list => n.n, p_required => n.n = ANY (p_lists))
       FROM unnest(p_lists || p_optional) AS n WHERE n.n <> ALL (v_window.listed);
    EXECUTE format('SELECT EXISTS (SELECT 1 FROM %s AS l WHERE l.due_at IS NOT NULL)', v_queue) INTO v_busy;
    IF v_window.swept_to IS NOT NULL THEN
        v_orders := payments.build_node_source(p_table => 'payments.orders', p_node => p_node);
        EXECUTE format('SELECT max(b.order_id) FROM (SELECT o.order_id FROM %s AS o WHERE o.order_id > $1 ORDER BY o.order_id LIMIT $2) AS b', v_orders)
           INTO v_last USING v_window.swept_to, p_batch;
        -- Commits after v_window.since may be lost. Queue each order that is still open. Also queue each order that
        -- has changed since that time, for example by expiring or being paid, because it may have been open then.
        FOR v_row IN EXECUTE format($query$
            SELECT o.order_id, o.merchant, CASE WHEN o.status = 'processing' THEN $4 ELSE o.updated_at END FROM %s AS o
             WHERE o.order_id > $1 AND o.order_id <= $2 AND (o.status IN ('pending', 'processing') OR o.updated_at >= $3)
        $query$, v_orders) USING v_window.swept_to, v_last, v_window.since, v_window.detected_at LOOP
            -- v_row.detected_at is not a detection time here. It holds the query's third column: the order's last use.
            v_row.due_at := payments.rank_lookup(p_reason => 'swept', p_idle => v_window.detected_at - v_row.detected_at);
            INSERT INTO payments.order_lookups AS l (order_id, merchant, detected_at, due_at)
            VALUES (v_row.order_id, v_row.merchant, v_window.detected_at, v_row.due_at)
            ON CONFLICT (order_id, merchant) DO UPDATE SET detected_at = excluded.detected_at, unchecked = NULL, tries = 0, due_at = excluded.due_at
             WHERE l.detected_at <> excluded.detected_at;
        END LOOP;
    ELSIF v_now >= v_window.ends_after AND v_window.listed @> p_lists AND NOT v_busy THEN
        PERFORM payments.end_recovery();
        RETURN NULL;
    ELSIF v_now >= v_window.ends_after THEN
        v_window.narrowed_at := coalesce(v_window.narrowed_at, v_now);
    END IF;
    UPDATE payments.recoveries AS r SET swept_to = v_last, ends_after = v_window.ends_after, narrowed_at = v_window.narrowed_at
     WHERE r.detected_at = v_window.detected_at
    RETURNING r.* INTO v_window;
    RETURN v_window;
END;
$function$;

COMMENT ON FUNCTION payments.track_recovery(interval, text[], int, text, text[]) IS
'Returns the open recovery window, or null. Call it again while swept_to is set. p_length: the least length of a window. p_lists: the
lists that must be applied before it ends. p_optional: the other lists. p_node is from list_nodes.';
