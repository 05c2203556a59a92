-- Reports whether any merchant other than p_except has ever had an API key.
CREATE OR REPLACE FUNCTION payments.has_other_merchant(p_except text)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN EXISTS (SELECT 1 FROM payments.api_keys AS k WHERE k.key_hash > '' AND k.merchant <> p_except);
END;
$function$;

COMMENT ON FUNCTION payments.has_other_merchant(text) IS 'Whether p_except may share the environment''s accounts.';
