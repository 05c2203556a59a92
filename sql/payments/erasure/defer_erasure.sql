-- erase_old_orders visits each row once, in the order of creation, so it would miss personal data that is later written
-- to an existing row. This trigger queues the order for erasure after such a write to it, whichever function makes it.
-- defer_attempt_erasure does the same for its attempts.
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

COMMENT ON FUNCTION payments.defer_erasure() IS 'Trigger: starts the retention period of an order again when it gets personal data.';

-- The trigger is created only if it is missing. CREATE OR REPLACE would block all writes to the table at each install.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_trigger AS t
                    WHERE t.tgrelid = 'payments.orders'::pg_catalog.regclass AND t.tgname = 'late_data_is_erased') THEN
        CREATE TRIGGER late_data_is_erased
            AFTER UPDATE OF metadata ON payments.orders
            FOR EACH ROW WHEN (new.metadata IS NOT NULL) EXECUTE FUNCTION payments.defer_erasure();
    END IF;
END;
$do$;
