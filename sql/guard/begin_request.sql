-- Claims the key of an HTTP request, with the decisions that all middlewares share.
-- Locks: as claim. The short lock_timeout keeps a blocked call from claiming the
-- key long after its caller gave up.
CREATE OR REPLACE FUNCTION guard.begin_request(
    p_scope              text,
    p_key                text,
    p_target             text,
    p_request_hash       bytea,
    p_previous_hash      bytea DEFAULT NULL,
    p_recovers           boolean DEFAULT false,
    p_lease              interval DEFAULT '60 seconds',
    p_ttl                interval DEFAULT '24 hours',
    OUT outcome          text,
    OUT fence            bigint,
    OUT recovered        boolean,
    OUT downstream_key   text,
    OUT response_status  int,
    OUT response_headers jsonb,
    OUT response_body    bytea
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_path   text := guard.request_path(p_target);
    v_claim  guard.result;
    v_digest text;
BEGIN
    v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => v_path,
                           p_request_hash => p_request_hash, p_lease => least(p_lease, p_ttl), p_ttl => p_ttl);
    IF v_claim.outcome = 'mismatch' AND p_previous_hash <> p_request_hash THEN
        v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => v_path,
                               p_request_hash => p_previous_hash, p_lease => least(p_lease, p_ttl), p_ttl => p_ttl);
    END IF;
    outcome := v_claim.outcome;
    recovered := v_claim.recovered;
    response_status := v_claim.response_status;
    response_headers := v_claim.response_headers;
    response_body := v_claim.response_body;

    IF recovered AND p_recovers IS NOT TRUE THEN
        -- Nobody will use the new fence, so a holder that only stalled keeps its own.
        -- Not so past the TTL, when the row may describe a different request.
        UPDATE guard.idempotency_keys AS k
           SET lease_until = k.locked_at,
               fence = CASE WHEN k.created_at < k.locked_at THEN k.fence - 1 ELSE k.fence END
         WHERE k.scope = p_scope AND k.key = p_key;
        outcome := 'in_doubt';
    ELSIF outcome = 'claimed' THEN
        fence := v_claim.fence;
        -- Providers remember this value: the formula must never change. UUID version 8.
        v_digest := encode(sha256(convert_to(ARRAY[p_scope, p_key, v_path]::text, 'UTF8') || p_request_hash), 'hex');
        downstream_key := (left(v_digest, 12) || '8' || substr(v_digest, 14, 3) || '8' || substr(v_digest, 18, 15))::uuid::text;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.begin_request(text, text, text, bytea, bytea, boolean, interval, interval) IS
'claim for HTTP middleware; end the request with finish_request. p_target is method, path and query, of any length.
p_previous_hash also matches a stored key, for callers whose fingerprint has changed. The outcomes of claim, and:
  in_doubt  an earlier attempt may have done the work, and p_recovers is false: respond with 409.
downstream_key is a UUID that is the same for every attempt of this request. Raises 55P03 after 250 ms behind a lock.';
