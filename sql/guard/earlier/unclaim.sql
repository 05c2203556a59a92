-- Undoes a claim that committed although its caller got no reply. This function exists only for earlier releases of
-- the packages and the proxy.
-- Locks: the key's row. If another transaction is still committing a claim of the key, this call waits for it.
CREATE OR REPLACE FUNCTION guard.unclaim(p_scope text, p_key text, p_ttl interval)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    IF (extract(microseconds FROM p_ttl) % 1000000 <> 0) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_ttl must have microseconds by which the claim is known' USING ERRCODE = 'IK006';
    END IF;
    RETURN guard.undo_claim(p_scope => p_scope, p_key => p_key, p_token => NULL, p_ttl => p_ttl);
END;
$function$;

COMMENT ON FUNCTION guard.unclaim(text, text, interval) IS
'Undoes a claim whose result was lost, so that a retry can start at once. New code should use cancel_request. The claim is
identified by its p_ttl alone, which must therefore have random microseconds. Returns false, and changes nothing, if there
is no such claim. Raises IK001, IK002, and IK006 for a TTL of whole seconds.';
