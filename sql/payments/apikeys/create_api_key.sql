-- Stores a new API key's hash. Only operators may call it; the server has no grant.
CREATE OR REPLACE FUNCTION payments.create_api_key(p_key_hash bytea, p_merchant text, p_label text DEFAULT '', p_may text DEFAULT 'refund')
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    -- A merchant's name is the scope of its idempotency keys. The scope "webhook" is reserved for provider webhooks, so
    -- no merchant may have that name.
    IF p_merchant IS NULL OR char_length(p_merchant) NOT BETWEEN 1 AND 255 OR p_merchant = 'webhook' THEN
        RAISE EXCEPTION 'p_merchant must have 1 to 255 characters and not be webhook' USING ERRCODE = 'IK014';
    END IF;
    IF p_may IS NULL OR p_may NOT IN ('read', 'charge', 'refund') THEN
        RAISE EXCEPTION 'p_may must be read, charge or refund' USING ERRCODE = 'IK014';
    END IF;
    INSERT INTO payments.api_keys (key_hash, merchant, label, may, created_at)
    VALUES (p_key_hash, p_merchant, p_label, p_may, v_now)
    ON CONFLICT (key_hash) DO NOTHING;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.create_api_key(bytea, text, text, text) IS
'Stores the SHA-256 of a new API key for a merchant. Returns false, and changes nothing, when the key exists already.
p_may: read; charge,
that too; refund, all. Raises IK014 for a name that no merchant can have, and for another right.';
