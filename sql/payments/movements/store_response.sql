-- Claims a key and completes it in one call. This serves a request that starts no attempt and only returns an existing
-- charge. With two separate calls, the server could die in between and leave the key unfinished. The reconciler would
-- not repair that, because it completes only keys that have an attempt.
--
-- Locks: the key.
CREATE OR REPLACE FUNCTION payments.store_response(
    p_merchant         text,
    p_key              text,
    p_request_path     text,
    p_request_hash     bytea,
    p_lease            interval,
    p_ttl              interval,
    p_response_status  int,
    p_response_headers jsonb,
    p_response_body    bytea
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_claim guard.result;
BEGIN
    v_claim := guard.claim(p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => p_lease,
                           p_ttl => p_ttl, p_recovers => true);
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim;
    END IF;
    RETURN guard.complete(p_scope => p_merchant, p_key => p_key, p_fence => v_claim.fence, p_status => p_response_status,
                          p_headers => p_response_headers, p_body => p_response_body);
END;
$function$;

COMMENT ON FUNCTION payments.store_response(text, text, text, bytea, interval, interval, int, jsonb, bytea) IS
'Stores the response after outcome charge_open of start_charge. The outcome is completed, or that of guard.claim.';
