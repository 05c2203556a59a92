-- Reports whether a payment from a provider's event list is already stored as paid. Most listed payments are, so this
-- check saves most queries to the provider.
CREATE OR REPLACE FUNCTION payments.is_payment_recorded(p_provider text, p_account text, p_number text)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_evidence payments.evidence;
BEGIN
    SELECT p_provider, p_account, p_number INTO v_evidence.provider, v_evidence.account, v_evidence.number;
    RETURN (payments.find_charge(p_evidence => v_evidence)).status = 'succeeded' IS TRUE;
END;
$function$;

COMMENT ON FUNCTION payments.is_payment_recorded(text, text, text) IS
'Whether the charge with this reference is stored as paid.';
