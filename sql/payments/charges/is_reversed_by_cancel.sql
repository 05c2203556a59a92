-- Reports whether a cancel of a charge can return money. Such a cancel refunds whatever is paid under its reference when it
-- arrives, even a later charge that was given the same reference.
CREATE OR REPLACE FUNCTION payments.is_reversed_by_cancel(p_charge payments.movements)
RETURNS boolean
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN p_charge.kind = 'charge' AND p_charge.provider = ANY (payments.list_providers(p_trait => 'cancel_refunds'));
END;
$function$;

COMMENT ON FUNCTION payments.is_reversed_by_cancel(payments.movements) IS
'Internal: whether a cancel that reaches the provider after the payment returns the money.';
