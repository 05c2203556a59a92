-- erase_old_orders visits each row once, in the order of creation, so it would miss personal data that is later written
-- to an existing row. These triggers queue the order for erasure after such a write, whichever function makes it.
CREATE OR REPLACE FUNCTION payments.defer_erasure()
RETURNS trigger
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    INSERT INTO payments.deferred_erasures (order_id, merchant, stored_at) VALUES (new.order_id, new.merchant, v_now) ON CONFLICT DO NOTHING;
    RETURN NULL;
END;
$function$;

COMMENT ON FUNCTION payments.defer_erasure() IS 'Trigger: starts the retention period of an order again when one of its rows gets personal data.';

-- The triggers are created only if they are missing. CREATE OR REPLACE would block all writes to the tables at each
-- install.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_trigger AS t
                    WHERE t.tgrelid = 'payments.orders'::pg_catalog.regclass AND t.tgname = 'late_data_is_erased') THEN
        CREATE TRIGGER late_data_is_erased
            AFTER UPDATE OF metadata ON payments.orders
            FOR EACH ROW WHEN (new.metadata IS NOT NULL) EXECUTE FUNCTION payments.defer_erasure();
    END IF;
    -- For an attempt that a client started, the next trigger ignores writes in the first five minutes, such as storing
    -- the payment link. That data is still kept for the whole retention period, because erase_old_orders waits five
    -- extra minutes before it erases an attempt's data.
    --
    -- When a new request reopens a failed attempt to send it again, movements.token changes. The trigger also fires on
    -- a new token, so that the retention period restarts even if the request stored the same personal data.
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_trigger AS t
                    WHERE t.tgrelid = 'payments.movements'::pg_catalog.regclass AND t.tgname = 'late_data_is_erased') THEN
        CREATE TRIGGER late_data_is_erased
            AFTER UPDATE OF metadata, subject, reason, next_action, saved_method ON payments.movements
            FOR EACH ROW
            WHEN ((old.origin <> 'client' OR old.created_at < pg_catalog.statement_timestamp() - interval '5 minutes')
                  AND pg_catalog.num_nonnulls(nullif(new.metadata, old.metadata), nullif(new.subject, old.subject), nullif(new.reason, old.reason),
                                              nullif(nullif(new.next_action, '{}'), old.next_action), nullif(nullif(new.token, ''), old.token),
                                              nullif(nullif(new.saved_method, ''), old.saved_method)) > 0)
            EXECUTE FUNCTION payments.defer_erasure();
    END IF;
END;
$do$;
