-- Finds the merchant that a key belongs to.
CREATE OR REPLACE FUNCTION payments.operator_key_merchant(p_scope text, p_key text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    IF p_scope <> 'webhook' THEN
        RETURN p_scope;
    END IF;
    RETURN (SELECT k.response_headers ->> 'merchant' FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key);
END;
$function$;

COMMENT ON FUNCTION payments.operator_key_merchant(text, text) IS
'For operators: the merchant of a key; null for a provider webhook that matched no charge or whose key is purged.';
