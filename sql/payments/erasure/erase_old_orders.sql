-- Erases personal data that is past the retention period, for one batch of orders. A cursor visits each order, charge
-- and refund once, oldest first, so it would miss personal data that is later written to an existing row. Such a write
-- therefore puts the order into the queue deferred_erasures, which this function also reads.
--
-- Locks, in this sequence:
--   1. Its own advisory lock. If that is not free, the function returns.
--   2. The advisory lock of update_summaries, so that metadata is not indexed for search while it is being erased.
--   3. The orders.
--   4. The row of payments.installation.
CREATE OR REPLACE FUNCTION payments.erase_old_orders(p_age interval, p_batch int DEFAULT 100)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    -- This margin allows for clock skew. list_started finds a charge by the time in its ID, which comes from the
    -- payonce server's clock. The retention period counts from created_at, which comes from the database's clock.
    c_skew   CONSTANT interval := interval '5 minutes';
    v_cutoff timestamptz := clock_timestamp() - p_age;
    v_from   timestamptz;
    v_batch  jsonb;
    v_orders jsonb;
    v_more   boolean;
    v_order  record;
BEGIN
    IF (p_age >= interval '1 day') IS NOT TRUE THEN
        RAISE EXCEPTION 'p_age must be at least one day' USING ERRCODE = 'IK101';
    END IF;
    -- If another call is running, return false. The server that made that call keeps calling until nothing is left.
    IF payments.get_node_role() = 'worker' OR NOT pg_try_advisory_xact_lock(9628173550095227) THEN
        RETURN false;
    END IF;
    BEGIN
        PERFORM pg_advisory_xact_lock(9628173550095225);
    EXCEPTION
        WHEN lock_not_available THEN
            RETURN true;
    END;
    SELECT coalesce(jsonb_agg(to_jsonb(q.*)), '[]'), count(*) >= p_batch INTO v_orders, v_more
      FROM (SELECT d.merchant, d.order_id FROM payments.deferred_erasures AS d WHERE d.stored_at <= v_cutoff ORDER BY d.stored_at LIMIT p_batch) AS q;
    SELECT coalesce(i.erased_until, '1970-01-01 00:00+00') INTO v_from FROM payments.installation AS i WHERE i.only_row;
    IF v_from < v_cutoff - c_skew THEN
        v_batch := payments.list_started(p_from => v_from, p_until => v_cutoff - c_skew, p_batch => p_batch);
        v_orders := v_orders || (v_batch -> 'rows');
        v_from := (v_batch ->> 'until')::timestamptz;
    END IF;
    FOR v_order IN SELECT DISTINCT r.merchant, r.order_id FROM jsonb_to_recordset(v_orders) AS r (merchant text, order_id text) LOOP
        PERFORM payments.apply_retention(p_merchant => v_order.merchant, p_order_id => v_order.order_id, p_cutoff => v_cutoff);
    END LOOP;
    UPDATE payments.installation AS i SET erased_until = v_from WHERE i.only_row;
    RETURN v_more OR v_from < v_cutoff - c_skew;
END;
$function$;

COMMENT ON FUNCTION payments.erase_old_orders(interval, int) IS
'Does what erase_order does for orders that have had no charge, refund or new personal data for p_age, also if a charge has no final status.
True: more may be left, so call it again. It does nothing on a Citus worker. Raises IK101 for an age below one day.';
