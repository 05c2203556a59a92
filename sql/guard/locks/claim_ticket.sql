-- Writes the key's row for an attempt that began with enter_request, which itself writes no row. p_ticket is the
-- string that enter_request returned (see read_ticket). The ticket's claim token is stored in the row, so that a later
-- call with the same ticket can tell that this attempt owns the row.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.claim_ticket(
    p_scope         text,
    p_key           text,
    p_ticket        text,
    p_target        text,
    p_request_hash  bytea,
    p_previous_hash bytea,
    p_lease_seconds double precision,
    p_ttl_seconds   double precision
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_entered timestamptz := guard.read_ticket(p_ticket);
    v_token   bytea := decode(left(p_ticket, 32), 'hex');
    v_schema  text := CASE WHEN octet_length(p_ticket) > 32 THEN convert_from(decode(substr(p_ticket, 35), 'hex'), 'UTF8') END;
    v_now     timestamptz := clock_timestamp();
    v_path    text := guard.request_path(p_target);
    v_ttl     interval := make_interval(secs => p_ttl_seconds);
    v_lease   interval := least(make_interval(secs => p_lease_seconds), v_ttl);
    v_claim   guard.result;
BEGIN
    PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => v_path,
                              p_request_hash => p_request_hash, p_lease => v_lease, p_ttl => v_ttl);
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    -- Try the insert before any lookup, for two reasons:
    --   - If another attempt is still committing this key, an insert waits for it, whereas a lookup would miss its
    --     row.
    --   - Under SERIALIZABLE, a lookup can cause serialization failures between unrelated keys (see holder_row).
    INSERT INTO guard.idempotency_keys AS k (
        scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at, claim_token, app_schema)
    VALUES (
        p_scope, p_key, v_path, p_request_hash, (date_part('epoch', v_now) * 1000000)::bigint,
        v_now, v_now + v_lease, v_now, v_now + v_ttl, v_token, v_schema)
    ON CONFLICT (scope, key) DO UPDATE
       SET fence = k.fence
     WHERE k.claim_token = v_token
    RETURNING k.fence, k.created_at < k.locked_at INTO v_claim.fence, v_claim.recovered;
    IF FOUND THEN
        RETURN v_claim;
    END IF;

    -- If another attempt completed the key after this attempt began, keep the other attempt's result, even if its TTL
    -- has passed since.
    PERFORM 1 FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key AND k.completed_at >= v_entered;
    IF FOUND THEN
        RETURN v_claim;
    END IF;
    v_claim := guard.preview_claim(p_scope, p_key, v_path, p_request_hash, p_previous_hash, v_lease, v_ttl, v_schema);
    -- Call claim_key only if the dry run above succeeded. A refusal would update the row, which another attempt may
    -- still be about to complete.
    IF v_claim.outcome = 'claimed' THEN
        v_claim := guard.claim_key(
            p_scope => p_scope, p_key => p_key, p_request_path => v_path, p_request_hash => p_request_hash,
            p_previous_hash => p_previous_hash, p_retry => 'transactional',
            p_lease => v_lease, p_ttl => v_ttl, p_schema => v_schema);
        UPDATE guard.idempotency_keys AS k
           SET claim_token = v_token,
               app_schema = v_schema
         WHERE k.scope = p_scope AND k.key = p_key AND k.fence = v_claim.fence;
    END IF;
    RETURN v_claim;
END;
$function$;

COMMENT ON FUNCTION guard.claim_ticket(text, text, text, text, bytea, bytea, double precision, double precision) IS
'Internal: returns the fencing token of the ticket''s row, or a null one if another attempt has the key.';
