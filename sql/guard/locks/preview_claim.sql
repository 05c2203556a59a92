-- Makes a dry run of a claim: it calls claim_key and rolls back the writes. The rollback also releases the lock on
-- the key's row. If the handler's transaction kept that lock, a handler that hangs would block the key forever.
-- Locks: the same as guard.claim, but they are released before this function returns.
CREATE OR REPLACE FUNCTION guard.preview_claim(
    p_scope         text,
    p_key           text,
    p_request_path  text,
    p_request_hash  bytea,
    p_previous_hash bytea,
    p_lease         interval,
    p_ttl           interval,
    p_schema        text
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_claim guard.result;
BEGIN
    v_claim := guard.claim_key(
        p_scope => p_scope, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
        p_previous_hash => p_previous_hash, p_retry => 'transactional',
        p_lease => least(p_lease, p_ttl), p_ttl => p_ttl, p_schema => p_schema);
    RAISE EXCEPTION 'undo the claim' USING ERRCODE = 'IK019';
EXCEPTION
    WHEN SQLSTATE 'IK019' THEN
        RETURN v_claim;
    WHEN serialization_failure THEN
        -- Another attempt changed the key after this transaction's snapshot. The client's retry will see its result.
        v_claim.outcome := 'conflict';
        v_claim.recovered := false;
        RETURN v_claim;
END;
$function$;

COMMENT ON FUNCTION guard.preview_claim(text, text, text, bytea, bytea, interval, interval, text) IS
'Internal: returns what claim_key would decide for a transactional route, and leaves the key unchanged.';
