-- Locks: the key's row until the transaction ends.
CREATE OR REPLACE FUNCTION guard.record_claim(
    p_scope         text,
    p_key           text,
    p_ticket        text,
    p_target        text,
    p_request_hash  bytea,
    p_has_effects   boolean DEFAULT true,
    p_previous_hash bytea DEFAULT NULL,
    p_lease_seconds double precision DEFAULT 60,
    p_ttl_seconds   double precision DEFAULT 86400,
    OUT ok          boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_claim guard.result;
BEGIN
    v_claim := guard.claim_ticket(p_scope, p_key, p_ticket, p_target, p_request_hash, p_previous_hash, p_lease_seconds, p_ttl_seconds);
    ok := CASE WHEN v_claim.fence IS NULL THEN false
               WHEN NOT p_has_effects THEN guard.hold(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence)
               ELSE guard.record_commit(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence::text) END;
END;
$function$;

COMMENT ON FUNCTION guard.record_claim(text, text, text, text, bytea, boolean, bytea, double precision, double precision) IS
'Writes the claim of enter_request as an unfinished row. Call it just before a commit that does not store the response. After
that commit, a failure or crash leaves the key in doubt. With p_has_effects = false it only holds the key, as hold_request does.
Returns false if another attempt has the key: roll back in that case. The request still ends with store_request.
Raises IK001 to IK006 and IK017 for invalid arguments, and 55P03 after waiting 2 s for a lock.';
