-- Decides whether a request may have a key whose lease or TTL has expired. p_same means that it is the request that
-- the row describes. If the earlier attempt did not finish, p_retry says when another may run:
--   never          Never.
--   transactional  If the earlier attempt committed no work (see record_commit), and there is no note.
--   recovers       Always. With a note, only while the provider still remembers the first attempt's idempotency key.
--   unless_noted   If there is no note. This is for callers that cannot read a note.
-- Locks: the caller has locked the key's row.
CREATE OR REPLACE FUNCTION guard.take_over(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_lease        interval,
    p_ttl          interval,
    p_retry        text,
    p_token        bytea,
    p_schema       text,
    p_note         jsonb,
    p_same         boolean,
    p_expired      boolean
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_lease    interval := p_lease;
    v_token    bytea := p_token;
    v_row      guard.idempotency_keys;
    v_is_retry boolean;
    v_result   guard.result;
BEGIN
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    v_result.recovered := v_row.completed_at IS NULL;
    v_is_retry := v_result.recovered AND p_same AND (v_row.app_schema <> p_schema) IS NOT TRUE;
    -- The earlier attempt ran before the application had a note. Its key is reconciled even if this retry is refused.
    IF v_is_retry AND v_row.note IS NULL AND p_note IS NOT NULL THEN
        v_row.note := p_note;
        v_row.deadline := v_now + 10 * p_lease;
        v_row.due_at := v_now;
    END IF;

    v_result.outcome := CASE
        WHEN NOT v_result.recovered THEN 'claimed'
        WHEN v_row.app_schema <> p_schema AND NOT p_expired THEN 'other_schema'
        WHEN v_row.note IS NOT NULL THEN CASE
            WHEN p_retry = 'recovers' AND v_now + 10 * p_lease <= v_row.created_at + interval '23 hours' THEN 'claimed'
            ELSE 'in_doubt' END
        WHEN p_retry = 'never' OR p_retry = 'transactional' AND v_row.has_effects THEN 'in_doubt'
        ELSE 'claimed' END;
    IF v_result.outcome <> 'claimed' THEN
        -- Keep the key for as long as its client retries. An attempt that was only paused can still finish.
        v_row.expires_at := greatest(v_row.expires_at, v_now + p_ttl);
        UPDATE guard.idempotency_keys AS k
           SET expires_at = v_row.expires_at, note = v_row.note, deadline = v_row.deadline, due_at = v_row.due_at
         WHERE k.scope = p_scope AND k.key = p_key;
        v_result.recovered := v_result.outcome = 'in_doubt';
        RETURN v_result;
    END IF;

    IF NOT v_is_retry THEN
        IF v_result.recovered THEN
            PERFORM guard.record_dropped_doubt(p_scope, p_key, 'overwritten');
            -- The row will look like a first claim, which cancel_request would delete together with its doubt.
            v_token := NULL;
        END IF;
        v_row.request_hash := p_request_hash;
        v_row.created_at := v_now;
        v_row.note := p_note;
        v_row.deadline := NULL;
    ELSIF p_retry = 'transactional' AND v_row.abandoned_fence IS DISTINCT FROM v_row.fence THEN
        -- The earlier attempt may be slow and unable to renew its lease. With equal leases, each retry would take the
        -- key from the attempt that is about to finish.
        v_lease := greatest(p_lease, least(2 * (v_row.lease_until - v_row.locked_at), 10 * p_lease, interval '1 day'));
    END IF;
    v_row.deadline := CASE WHEN v_row.note IS NOT NULL THEN greatest(v_row.deadline, v_now + 10 * v_lease) END;
    v_row.due_at := CASE WHEN v_row.note IS NOT NULL THEN v_now + v_lease END;
    v_row.app_schema := coalesce(p_schema, CASE WHEN NOT p_expired THEN v_row.app_schema END);
    UPDATE guard.idempotency_keys AS k
       SET request_path = p_request_path,
           request_hash = v_row.request_hash,
           fence = k.fence + 1,
           response_status = NULL,
           response_headers = NULL,
           response_body = NULL,
           locked_at = v_now,
           lease_until = v_now + v_lease,
           completed_at = NULL,
           claim_token = v_token,
           has_effects = CASE WHEN k.completed_at IS NULL THEN k.has_effects END,
           app_schema = v_row.app_schema,
           created_at = v_row.created_at,
           expires_at = v_now + p_ttl,
           note = v_row.note,
           deadline = v_row.deadline,
           due_at = v_row.due_at,
           lookups = NULL,
           verdict = NULL
     WHERE k.scope = p_scope AND k.key = p_key
    RETURNING k.fence INTO v_result.fence;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.take_over IS
'Internal: returns claimed, in_doubt or other_schema for a key whose lease or TTL has expired.';
