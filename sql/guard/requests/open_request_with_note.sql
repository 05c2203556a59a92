-- Locks: the same as claim_key. With p_transactional, this function may first take advisory locks on the key, to
-- detect a duplicate that is running through enter_request (see lock_key). The short lock_timeout keeps a blocked call
-- from claiming the key long after its caller gave up.
CREATE OR REPLACE FUNCTION guard.open_request_with_note(
    p_scope         text,
    p_key           text,
    p_target        text,
    p_request_hash  bytea,
    p_previous_hash bytea DEFAULT NULL,
    p_token         bytea DEFAULT NULL,
    p_recovers      boolean DEFAULT false,
    p_transactional boolean DEFAULT false,
    p_lease_seconds double precision DEFAULT 60,
    p_ttl_seconds   double precision DEFAULT 86400,
    p_schema        text DEFAULT NULL,
    p_note          text DEFAULT NULL
)
RETURNS guard.opened_request
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_fence    bigint;
    v_row      record;
    v_key      guard.idempotency_keys;
    v_path     text;
    v_note     jsonb;
    v_due      timestamptz;
    v_deadline timestamptz;
    v_claim    guard.result;
    v_opened   guard.opened_request;
BEGIN
    -- Fast paths for a new key and for a replay, if the arguments are ordinary. They give the same result as claim_key.
    -- PL/pgSQL prepares each expression again in every transaction, so they use as few expressions as possible.
    IF '' NOT IN (p_scope, p_key, p_target) AND octet_length(p_scope || p_key) <= 255 AND octet_length(p_target) <= 2048
        AND octet_length(p_request_hash) = 32 AND coalesce(octet_length(p_token), 16) = 16
        AND p_lease_seconds BETWEEN 0.001 AND 86400 AND p_ttl_seconds BETWEEN p_lease_seconds AND 300000000
    THEN
        IF p_note IS NOT NULL THEN
            v_note := guard.read_note(p_note, 'p_note');
            v_due := v_now + p_lease_seconds * interval '1 second';
            v_deadline := v_now + 10 * (p_lease_seconds * interval '1 second');
        END IF;
        -- Look the key up before inserting it, because the insert would wait for any transaction that is changing the
        -- key's row. Skip the lookup under SERIALIZABLE: it could cause serialization failures between requests with
        -- unrelated keys (see claim_key).
        IF current_setting('transaction_isolation') <> 'serializable' THEN
            SELECT k.response_status, k.response_headers, k.response_body, k.expires_at, k.request_hash, k.request_path, k.app_schema
              INTO v_row
              FROM guard.idempotency_keys AS k
             WHERE k.scope = p_scope AND k.key = p_key;
        END IF;
        IF FOUND THEN
            IF v_row.response_status IS NOT NULL AND v_row.expires_at > v_now
                AND v_row.request_hash = p_request_hash AND v_row.request_path = p_target AND (v_row.app_schema <> p_schema) IS NOT TRUE
            THEN
                IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
                    PERFORM pg_logical_emit_message(true, 'payonce', '');
                END IF;
                RETURN ROW('replay', v_row.response_status, v_row.response_headers::text, v_row.response_body,
                           '0', false, '', false, 0, false)::guard.opened_request;
            END IF;
        -- With p_transactional, another session may be running this request through enter_request. That session would
        -- hold the key's "presence" advisory lock (see lock_key), so insert the row only if that lock is free.
        ELSIF (CASE WHEN p_transactional THEN pg_try_advisory_xact_lock(hashtextextended(p_key, hashtextextended(p_scope, 1))) ELSE true END) THEN
            IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
                SET LOCAL synchronous_commit = on;
            END IF;
            v_fence := (date_part('epoch', v_now) * 1000000)::bigint;
            INSERT INTO guard.idempotency_keys AS k (
                scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at,
                claim_token, app_schema, note, deadline, due_at)
            VALUES (
                p_scope, p_key, p_target, p_request_hash, v_fence, v_now, v_now + p_lease_seconds * interval '1 second',
                v_now, v_now + p_ttl_seconds * interval '1 second', p_token, p_schema, v_note, v_deadline, v_due)
            ON CONFLICT (scope, key) DO NOTHING;
            IF FOUND THEN
                IF clock_timestamp() - v_now > p_lease_seconds * interval '0.1 seconds' THEN -- see claim_key
                    PERFORM guard.extend_request(p_scope => p_scope, p_key => p_key, p_fence => v_fence::text, p_lease_seconds => p_lease_seconds);
                END IF;
                RETURN ROW(
                    'claimed', 0, '{}', NULL, v_fence::text, false,
                    -- This repeats the formula of guard.downstream_key, to save the nested call.
                    overlay(overlay(
                        left(encode(sha256(convert_to(ARRAY[p_scope, p_key, p_target]::text, 'UTF8') || p_request_hash), 'hex'), 32)
                        PLACING '8' FROM 13) PLACING '8' FROM 17)::uuid::text,
                    CASE WHEN p_recovers OR p_note IS NOT NULL
                         THEN guard.is_recovering(make_interval(secs => p_ttl_seconds)) ELSE false END,
                    v_fence / 1e6::float8, false)::guard.opened_request;
            END IF;
        END IF;
    END IF;

    IF octet_length(p_token) <> 16 THEN
        RAISE EXCEPTION 'p_token must be 16 random bytes, or null' USING ERRCODE = 'IK017';
    END IF;
    IF p_note IS NOT NULL THEN
        v_note := guard.read_note(p_note, 'p_note');
    END IF;
    v_path := guard.request_path(p_target);
    -- Another server may be running this request through enter_request, which takes advisory locks on the key instead
    -- of writing a row. Check for those locks, unless the key has a row with an active lease: claim_key then
    -- refuses the request anyway.
    IF (CASE WHEN p_transactional IS NOT TRUE THEN false
             WHEN current_setting('transaction_isolation') <> 'serializable' AND guard.is_held(p_scope, p_key) THEN false
             ELSE NOT guard.lock_key(p_scope, p_key, p_target, p_request_hash, p_lease_seconds, v_now, 'share') END)
    THEN
        v_claim := guard.refuse_locked_key(p_scope, p_key, p_target, p_request_hash, p_previous_hash);
    ELSE
        v_claim := guard.claim_key(
            p_scope => p_scope, p_key => p_key, p_request_path => v_path, p_request_hash => p_request_hash,
            p_lease => make_interval(secs => least(p_lease_seconds, p_ttl_seconds)), p_ttl => make_interval(secs => p_ttl_seconds),
            p_retry => CASE WHEN p_recovers THEN 'recovers' WHEN p_transactional THEN 'transactional' ELSE 'never' END,
            p_previous_hash => p_previous_hash, p_token => p_token, p_schema => p_schema, p_note => v_note);
    END IF;
    v_claim := guard.check_replay(p_scope, p_key, p_schema, v_claim);
    v_opened := ROW(v_claim.outcome, coalesce(v_claim.response_status, 0), coalesce(v_claim.response_headers::text, '{}'),
                    v_claim.response_body, coalesce(v_claim.fence, 0)::text, v_claim.recovered, '', v_claim.recovered, 0,
                    v_claim.outcome = 'in_doubt')::guard.opened_request;
    IF v_claim.recovered OR v_claim.outcome = 'mismatch' THEN
        SELECT * INTO v_key FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
        IF v_claim.outcome = 'mismatch' AND FOUND AND v_key.completed_at IS NULL AND (v_key.app_schema <> p_schema) IS NOT TRUE THEN
            v_opened.in_doubt := NOT guard.is_held(p_scope, p_key);
        END IF;
        IF v_claim.recovered OR v_opened.in_doubt THEN
            v_opened.downstream_key := guard.downstream_key(p_scope, p_key, v_key.request_path, v_key.request_hash);
            v_opened.first_attempt_at := date_part('epoch', v_key.created_at);
        END IF;
    ELSIF v_claim.outcome = 'claimed' THEN
        v_opened.downstream_key := guard.downstream_key(p_scope, p_key, v_path, p_request_hash);
        -- A new row's fencing token is the time of its claim.
        v_opened.first_attempt_at := greatest(date_part('epoch', v_now), v_claim.fence / 1e6::float8);
        IF p_recovers OR p_note IS NOT NULL THEN
            v_opened.check_first := guard.is_recovering(make_interval(secs => p_ttl_seconds));
        END IF;
    END IF;
    RETURN v_opened;
END;
$function$;

COMMENT ON FUNCTION guard.open_request_with_note IS
'The same as open_request, with a note and two more results. p_note is null, or a JSON object of at most 2048 bytes that says
what the key is for. Unless its first attempt succeeds or reports no_effect, such a key is kept until it is reconciled: see
next_doubt. A retry of it runs only with p_recovers, and only if ten leases from now are within 23 hours of the first attempt.
A retry keeps the first note, or adds its own if there is none. A note affects check_first as p_recovers does.
in_doubt is true for the outcome in_doubt, and for a mismatch with a key that is in doubt. downstream_key is then that of the
unfinished attempt. first_attempt_at is in seconds since 1970, and 0 unless the key is claimed or in doubt.
Raises the errors of open_request, and IK020 for an invalid note.';
