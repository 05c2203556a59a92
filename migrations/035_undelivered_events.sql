-- Undelivered events are counted without reading the polled ones, which stay in outbox_pending for an endpoint that may
-- be added later. coalesce keeps the planner from using one of these two indexes for the other's queries.
-- For more than 1,000 events, payonce migrate builds this index after it has released its locks.
DO $do$
BEGIN
    PERFORM 1 FROM payments.outbox OFFSET 1000 LIMIT 1;
    IF NOT FOUND THEN
        EXECUTE 'CREATE INDEX outbox_undelivered ON payments.outbox (created_at)
                  WHERE coalesce(delivered_at, withdrawn_at) IS NULL AND (feed_position IS NULL OR attempts > 0)';
    END IF;
END;
$do$;
