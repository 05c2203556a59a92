-- Locks: the same as open_request_with_note, which decides everything.
CREATE OR REPLACE FUNCTION guard.open_request(
    p_scope            text,
    p_key              text,
    p_target           text,
    p_request_hash     bytea,
    p_previous_hash    bytea DEFAULT NULL,
    p_token            bytea DEFAULT NULL,
    p_recovers         boolean DEFAULT false,
    p_transactional    boolean DEFAULT false,
    p_lease_seconds    double precision DEFAULT 60,
    p_ttl_seconds      double precision DEFAULT 86400,
    p_schema           text DEFAULT NULL,
    OUT outcome        text,
    OUT status         int,
    OUT headers        text,
    OUT body           bytea,
    OUT fence          text,
    OUT recovered      boolean,
    OUT downstream_key text,
    OUT check_first    boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_claim guard.opened_request;
BEGIN
    v_claim := guard.open_request_with_note(p_scope, p_key, p_target, p_request_hash, p_previous_hash, p_token, p_recovers,
                                            p_transactional, p_lease_seconds, p_ttl_seconds, p_schema, NULL);
    outcome := v_claim.outcome;
    status := v_claim.status;
    headers := v_claim.headers;
    body := v_claim.body;
    fence := v_claim.fence;
    recovered := v_claim.recovered;
    downstream_key := CASE WHEN outcome = 'claimed' THEN v_claim.downstream_key ELSE '' END;
    check_first := v_claim.check_first;
END;
$function$;

COMMENT ON FUNCTION guard.open_request(text, text, text, bytea, bytea, bytea, boolean, boolean, double precision, double precision, text) IS
'Claims the key of an HTTP request as a row, which you commit before the work. End the request with close_request. The outcome is one of:
  claimed   Run the handler. Pass fence and recovered to the later calls.
  replay    Send the stored status, headers (a JSON object) and body.
  conflict  Another attempt is running. Respond with 409.
  mismatch  The key was used for a different request. Respond with 422.
  in_doubt  An earlier attempt may have done the work. Respond with 409.
p_target is the method, path and query, of any length. p_previous_hash also matches a stored key, for callers whose
fingerprint has changed. p_token is 16 random bytes for cancel_request. A key whose earlier attempt did not finish is claimed
again, with recovered = true, if p_recovers is set, or if p_transactional is set and the key has no recorded effects.
check_first means that the work may already be done: the key is recovered, or p_recovers is set and is_recovering is true.
p_schema is the current_schema() of the connection that does the work. A key that was claimed with one is neither replayed nor
taken over with another. That gives the outcome other_schema: respond with 422, and add the tenant to the scope.
downstream_key is a UUID that is the same for every attempt at this request.
Raises IK001 to IK006 and IK017 for invalid arguments, and 55P03 after waiting 250 ms for a lock.';
