-- Looks up an API key's merchant and permission. On the key's first use in each hour, it also updates last_used_at.
-- Locks: the API key's row, only for that update.
CREATE OR REPLACE FUNCTION payments.authorize(p_key_hash bytea)
RETURNS TABLE (
    merchant text,
    may      text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_hour    timestamptz := date_trunc('hour', clock_timestamp());
    v_used_at timestamptz;
BEGIN
    SELECT a.merchant, a.may, a.last_used_at INTO merchant, may, v_used_at
      FROM payments.api_keys AS a
     WHERE a.key_hash = p_key_hash AND a.revoked_at IS NULL;
    IF FOUND AND v_used_at IS DISTINCT FROM v_hour THEN
        UPDATE payments.api_keys AS a
           SET last_used_at = v_hour
         WHERE a.key_hash = p_key_hash AND a.last_used_at IS DISTINCT FROM v_hour;
    END IF;
    RETURN NEXT;
END;
$function$;

COMMENT ON FUNCTION payments.authorize(bytea) IS
'One row: the merchant and permission of the API key with this SHA-256. The permission is read, charge (includes read) or refund (includes both). Both are null when there
is no such key or it was revoked.';
