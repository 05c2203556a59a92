-- Reports whether cancelling a charge at its provider can return money. When such a cancel arrives, it refunds whatever
-- has been paid under the reference, even by a later charge that reused the reference.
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
