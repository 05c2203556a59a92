-- Decides whether a request may run. open_request and enter_request handle a new key and a replay in their own fast
-- paths, and use this function for everything else.
-- Locks: the same as guard.claim.
CREATE OR REPLACE FUNCTION guard.claim_request(
    p_scope         text,
    p_key           text,
    p_request_path  text,
    p_request_hash  bytea,
    p_previous_hash bytea,
    p_token         bytea,
    p_recovers      boolean,
    p_transactional boolean,
    p_lease         interval,
    p_ttl           interval,
    p_schema        text DEFAULT NULL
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
    v_row   guard.idempotency_keys;
BEGIN
    IF octet_length(p_token) <> 16 THEN
        RAISE EXCEPTION 'p_token must be 16 random bytes, or null' USING ERRCODE = 'IK017';
    END IF;
    v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => least(p_lease, p_ttl), p_ttl => p_ttl);
    IF v_claim.outcome = 'mismatch' AND p_previous_hash <> p_request_hash THEN
        v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                               p_request_hash => p_previous_hash, p_lease => least(p_lease, p_ttl), p_ttl => p_ttl);
    END IF;
    IF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim;
    END IF;

    IF v_claim.recovered THEN
        -- Unless p_recovers is set, a transactional request may run again only if the earlier attempt committed no
        -- work. An attempt that commits work sets has_effects on the key's row (see record_commit). The takeover has
        -- locked that row, so the value read here is up to date.
        SELECT * INTO v_row
          FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key;
        IF v_row.app_schema <> p_schema OR (p_recovers OR p_transactional AND v_row.has_effects IS NOT TRUE) IS NOT TRUE THEN
            -- guard.claim has already taken the key over, but this request is not allowed to run. So end the new
            -- lease. Also restore the previous fencing token, so that an earlier attempt that was only paused can
            -- still finish.
            --
            -- Exception: keep the new fencing token if the key's TTL had expired. An expired key can be reused for a
            -- different request, so the row may describe a request that the earlier attempt must not complete.
            UPDATE guard.idempotency_keys AS k
               SET lease_until = k.locked_at,
                   fence = CASE WHEN k.created_at < k.locked_at THEN k.fence - 1 ELSE k.fence END
             WHERE k.scope = p_scope AND k.key = p_key;
            v_claim.outcome := CASE WHEN v_row.app_schema <> p_schema THEN 'other_schema' ELSE 'in_doubt' END;
            v_claim.recovered := v_claim.outcome = 'in_doubt';
            v_claim.fence := NULL;
            RETURN v_claim;
        END IF;
        -- If the key's TTL had expired, return without storing p_token, or cancel_request could find this row by that
        -- token and delete it. The row must stay: the earlier attempt never finished, so it is still in doubt.
        -- cancel_request cannot see that, because taking over an expired key resets created_at, which makes the row
        -- look like a first claim.
        IF v_row.created_at = v_row.locked_at THEN
            RETURN v_claim;
        END IF;
    END IF;
    IF p_token IS NOT NULL THEN
        UPDATE guard.idempotency_keys AS k
           SET claim_token = p_token
         WHERE k.scope = p_scope AND k.key = p_key;
    END IF;
    RETURN v_claim;
END;
$function$;

COMMENT ON FUNCTION guard.claim_request(text, text, text, bytea, bytea, bytea, boolean, boolean, interval, interval, text) IS
'Internal: the rules of open_request. It compares p_schema before a takeover, and the caller stores it.';
