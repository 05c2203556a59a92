-- Restarts an order's retention period when the personal data of one of its attempts changes (see defer_erasure). It
-- also does so when movements.token changes, which means that a new request is resending a failed attempt, even if the
-- personal data is the same as before.
--
-- The trigger does not fire in the first five minutes of an attempt that a client started. Data written in that time,
-- such as the payment link, is still kept for the whole period, because erase_old_orders waits five extra minutes.
CREATE OR REPLACE FUNCTION payments.defer_attempt_erasure()
RETURNS trigger
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    -- This test is not in the trigger's condition, which PostgreSQL compiles again for every payment.
    IF num_nonnulls(
        nullif(new.metadata, old.metadata), nullif(new.subject, old.subject), nullif(new.reason, old.reason),
        nullif(nullif(new.next_action, '{}'), old.next_action), nullif(nullif(new.token, ''), old.token),
        nullif(nullif(new.saved_method, ''), old.saved_method)) > 0
    THEN
        INSERT INTO payments.deferred_erasures (order_id, merchant, stored_at)
        VALUES (new.order_id, new.merchant, v_now) ON CONFLICT DO NOTHING;
    END IF;
    RETURN NULL;
END;
$function$;

COMMENT ON FUNCTION payments.defer_attempt_erasure() IS
'Trigger: starts the retention period of an order again when one of its attempts gets personal data.';

DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_trigger AS t
                    WHERE t.tgrelid = 'payments.movements'::pg_catalog.regclass AND t.tgname = 'late_data_is_erased')
    THEN
        CREATE TRIGGER late_data_is_erased
            AFTER UPDATE OF metadata, subject, reason, next_action, saved_method ON payments.movements
            FOR EACH ROW
            WHEN (old.origin <> 'client' OR old.created_at < pg_catalog.statement_timestamp() - interval '5 minutes')
            EXECUTE FUNCTION payments.defer_attempt_erasure();
    END IF;
END;
$do$;
