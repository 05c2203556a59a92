-- Reports whether this installation generated p_charge_id. It decides from the ID's digits, so it works even if the
-- charge's row was lost.
CREATE OR REPLACE FUNCTION payments.owns_charge_id(p_charge_id text, p_prefix text, p_order_id text)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN payments.find_charge_owner(p_charge_id => p_charge_id, p_prefix => p_prefix, p_order_id => p_order_id) <> '';
END;
$function$;

COMMENT ON FUNCTION payments.owns_charge_id(text, text, text) IS
'Internal: whether this installation made a charge ID; null if the ID cannot tell.';
