-- De-duplicates a webhook, queue message or job inside the caller's transaction.
-- Locks: the key's row, if the result is true. A concurrent duplicate then waits until the caller's transaction ends.
CREATE OR REPLACE FUNCTION guard.once(p_scope text, p_key text, p_ttl interval DEFAULT '1095 days')
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_claim guard.result;
BEGIN
    v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => 'once', p_request_hash => sha256(''),
                           p_lease => interval '1 second', p_ttl => p_ttl, p_recovers => true);
    IF v_claim.outcome = 'replay' THEN
        RETURN false;
    END IF;
    -- The key was not claimed by guard.once, but by other work such as a request. Raise an error, because returning
    -- false would make the caller drop a message that was never processed.
    IF v_claim.outcome <> 'claimed' OR v_claim.recovered THEN
        RAISE EXCEPTION 'this key belongs to a request: give once a scope of its own' USING ERRCODE = 'IK015';
    END IF;
    PERFORM guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence,
                           p_status => 204, p_headers => NULL, p_body => NULL);
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION guard.once(text, text, interval) IS
'True the first time a key is seen, false for a duplicate within p_ttl: three years by default, and 1 second to 3650
days. Call it in the transaction that does the work: a rollback forgets the key.
Raises IK001, IK002, IK006, and IK015 if a request uses the key.';
