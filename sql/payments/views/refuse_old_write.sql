-- The upgrade from schema version 3 turns the tables payments.charges and payments.refunds into views. An old server's
-- call that was blocked during the upgrade may still try to write to them. This trigger gives it a retryable error.
CREATE OR REPLACE FUNCTION payments.refuse_old_write()
RETURNS trigger
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RAISE EXCEPTION 'payonce was upgraded during this call; try again' USING ERRCODE = '57P03';
END;
$function$;

COMMENT ON FUNCTION payments.refuse_old_write() IS 'Trigger: payments.charges and payments.refunds are for reading.';

DO $do$
DECLARE
    v_view pg_catalog.regclass;
BEGIN
    FOREACH v_view IN ARRAY '{payments.charges,payments.refunds}'::pg_catalog.regclass[] LOOP
        IF NOT EXISTS (SELECT FROM pg_catalog.pg_trigger AS t WHERE t.tgrelid = v_view) THEN
            EXECUTE pg_catalog.format('CREATE TRIGGER only_for_reading INSTEAD OF INSERT OR UPDATE OR DELETE ON %s '
                'FOR EACH ROW EXECUTE FUNCTION payments.refuse_old_write()', v_view);
        END IF;
    END LOOP;
END;
$do$;
