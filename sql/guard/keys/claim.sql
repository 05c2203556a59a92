-- claim_key decides the outcome, and describes the locks and waits.
CREATE OR REPLACE FUNCTION guard.claim(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_lease        interval DEFAULT '60 seconds',
    p_ttl          interval DEFAULT '24 hours',
    p_recovers     boolean DEFAULT NULL
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_result guard.result := guard.claim_key(p_scope, p_key, p_request_path, p_request_hash, p_lease, p_ttl,
                                             CASE WHEN NOT p_recovers THEN 'never' ELSE 'unless_noted' END);
BEGIN
    IF v_result.recovered THEN
        IF v_result.outcome = 'in_doubt' THEN
            v_result.recovered := false;
            IF p_recovers IS NOT FALSE THEN
                v_result.outcome := 'conflict';
                v_result.retry_after_ms := 1000;
            END IF;
        ELSIF p_recovers IS NULL THEN -- The error also undoes the claim.
            RAISE EXCEPTION 'an earlier attempt with this key did not finish, and p_recovers does not say what to do'
                USING ERRCODE = 'IK022',
                      HINT = 'Pass p_recovers => true if your code checks what that attempt did when recovered is '
                             'true. Pass p_recovers => false to get the outcome in_doubt.';
        END IF;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.claim(text, text, text, bytea, interval, interval, boolean) IS
'Claims an idempotency key before the work is done. The outcome is one of:
  claimed   Do the work, then call complete, release or abandon with fence, the fencing token.
  replay    The work is done. Send response_status, response_headers and response_body.
  conflict  Another attempt is running, or the key has a note and awaits its reconciler. Respond with 409; the client
            may retry after retry_after_ms.
  mismatch  The key was used with another path or body. Respond with 422.
  in_doubt  Only if p_recovers is false: an earlier attempt did not finish. Respond with 409.
p_recovers decides about a key whose earlier attempt did not finish. With true, it is claimed and recovered is true:
check what that attempt did, for example at the provider, before repeating the work. With null, the call raises IK022.
p_lease is how long the claim is held: 60 seconds by default, more than 0 and at most 1 day. p_ttl is how long the key is
kept: 24 hours by default, at least p_lease and at most 3650 days.
Raises IK001 to IK006 for invalid arguments, and IK010 if other transactions change the key 100 times during the call.';
