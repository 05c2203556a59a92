-- Erases an order's personal data if its retention period is over. Otherwise it queues the order in deferred_erasures,
-- to be erased when the period ends. The period starts at the latest of these events:
--   - A charge or refund of the order was created.
--   - A request reopened a failed charge or refund, to send it again.
--   - Personal data was written to an existing row of the order (see defer_erasure).
--
-- Locks: the order, and then the rows that erase_personal_data locks.
CREATE OR REPLACE FUNCTION payments.apply_retention(p_merchant text, p_order_id text, p_cutoff timestamptz)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_stored_at timestamptz;
BEGIN
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT max(d.stored_at) INTO v_stored_at FROM payments.deferred_erasures AS d WHERE d.merchant = p_merchant AND d.order_id = p_order_id;
    -- A client can request a failed refund again under a new idempotency key, which restarts the retention period.
    -- deferred_erasures normally has the time of that request. If the request is older than that table, use the
    -- refund's updated_at instead.
    --
    -- The FILTER finds such refunds by their key: idempotency_key holds the new key, while key_hash is still the hash
    -- of the first one.
    SELECT greatest(max(m.created_at), coalesce(v_stored_at, max(m.updated_at) FILTER (WHERE m.key_hash <> md5(m.idempotency_key))))
      INTO v_stored_at
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND (m.kind <> 'dispute') IS TRUE;
    IF v_stored_at > p_cutoff THEN
        DELETE FROM payments.deferred_erasures AS d WHERE d.merchant = p_merchant AND d.order_id = p_order_id AND d.stored_at < v_stored_at;
        INSERT INTO payments.deferred_erasures (order_id, merchant, stored_at) VALUES (p_order_id, p_merchant, v_stored_at) ON CONFLICT DO NOTHING;
    ELSE
        PERFORM payments.erase_personal_data(p_merchant => p_merchant, p_order_id => p_order_id, p_detail => '{"by": "retention"}');
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.apply_retention(text, text, timestamptz) IS
'Internal: erases the personal data of an order that has got none since p_cutoff, and otherwise queues it in deferred_erasures.';
