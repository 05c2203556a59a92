-- claim_key decides the outcome, and describes the locks and waits.
CREATE OR REPLACE FUNCTION guard.claim(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_lease        interval DEFAULT '60 seconds',
    p_ttl          interval DEFAULT '24 hours'
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_result guard.result := guard.claim_key(p_scope, p_key, p_request_path, p_request_hash, p_lease, p_ttl, 'unless_noted');
BEGIN
    IF v_result.outcome = 'in_doubt' THEN
        v_result.outcome := 'conflict';
        v_result.recovered := false;
        v_result.retry_after_ms := 1000;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.claim(text, text, text, bytea, interval, interval) IS
'Claims an idempotency key before the work is done. The outcome is one of:
  claimed   Do the work, then call complete, release or abandon with fence, the fencing token. If recovered is true, an
            earlier attempt did not finish: check what it did, for example at the provider, before repeating the work.
  replay    The work is done. Send response_status, response_headers and response_body.
  conflict  Another attempt is running, or the key has a note and awaits its reconciler. Respond with 409; the client
            may retry after retry_after_ms.
  mismatch  The key was used with another path or body. Respond with 422.
p_lease is how long the claim is held: 60 seconds by default, more than 0 and at most 1 day. p_ttl is how long the key is
kept: 24 hours by default, at least p_lease and at most 3650 days.
Raises IK001 to IK006 for invalid arguments, and IK010 if other transactions change the key 100 times during the call.';
