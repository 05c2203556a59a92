-- Reports whether this database accepts the default API key of `payonce dev`. That key is in the README, so anybody
-- can use it.
CREATE OR REPLACE FUNCTION payments.has_public_key()
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN EXISTS (SELECT 1 FROM payments.api_keys AS k WHERE k.key_hash = sha256('sk_dev_payonce') AND k.revoked_at IS NULL);
END;
$function$;

COMMENT ON FUNCTION payments.has_public_key() IS
'Whether the public development key sk_dev_payonce is valid in this database.';
