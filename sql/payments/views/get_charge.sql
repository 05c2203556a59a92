-- This stub gives a retryable error to a server of schema version 3 that calls get_charge after the upgrade.
-- install.sql creates such stubs for other retired functions. It cannot create this one, because migration 005 has
-- already renamed the old get_charge.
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
