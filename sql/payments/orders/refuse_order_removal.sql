-- Refuses to delete an order that has charges. A foreign key would do the same, but would cost an extra read of the
-- order for every new charge. That read is not needed, because the function that inserts a charge has already locked
-- the order.
CREATE OR REPLACE FUNCTION payments.refuse_order_removal()
RETURNS trigger
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF EXISTS (SELECT 1 FROM payments.movements AS c WHERE c.merchant = old.merchant AND c.order_id = old.order_id) THEN
        RAISE EXCEPTION 'order % has charges and cannot be deleted', old.order_id USING ERRCODE = 'IK103';
    END IF;
    RETURN old;
END;
$function$;

COMMENT ON FUNCTION payments.refuse_order_removal() IS 'Trigger: raises IK103 on DELETE of an order that has charges.';

-- The trigger is created only if it is missing, because CREATE OR REPLACE would block all writers of the table at each
-- install.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_trigger AS t
                    WHERE t.tgrelid = 'payments.orders'::pg_catalog.regclass AND t.tgname = 'charged_orders_stay') THEN
        CREATE TRIGGER charged_orders_stay
            BEFORE DELETE ON payments.orders
            FOR EACH ROW EXECUTE FUNCTION payments.refuse_order_removal();
    END IF;
END;
$do$;
