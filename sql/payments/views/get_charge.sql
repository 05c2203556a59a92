-- A server of schema version 3 may still call get_charge after the upgrade, and must get a retryable error.
-- install.sql normally replaces a retired function with a stub that raises this error. It cannot do so here, because
-- migration 005 renames the old get_charge, so this file defines the stub.
CREATE OR REPLACE FUNCTION payments.get_charge(p_merchant text, p_charge_id text)
RETURNS SETOF payments.charges
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    PERFORM p_merchant, p_charge_id;
    RAISE EXCEPTION 'payonce was upgraded, and this function is gone' USING ERRCODE = '57P03';
END;
$function$;

COMMENT ON FUNCTION payments.get_charge(text, text) IS 'For servers of schema version 3: raises 57P03.';
