-- Reports whether the charge's provider refunds a payment when the charge is cancelled. At such a provider, a delayed
-- cancel refunds whatever has been paid under the reference, even if a later charge has reused the reference.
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
