-- Derives the idempotency key that a handler sends to its provider. The formula must never change, or the provider
-- would mistake a retry for a new request. open_request has a copy of the formula.
CREATE OR REPLACE FUNCTION guard.downstream_key(p_scope text, p_key text, p_request_path text, p_request_hash bytea)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_digest text := encode(sha256(convert_to(ARRAY[p_scope, p_key, p_request_path]::text, 'UTF8') || p_request_hash), 'hex');
BEGIN
    RETURN overlay(overlay(left(v_digest, 32) PLACING '8' FROM 13) PLACING '8' FROM 17)::uuid::text;
END;
$function$;

COMMENT ON FUNCTION guard.downstream_key(text, text, text, bytea) IS
'Internal: a version 8 UUID that is the same for every attempt at one request.';
