-- Decides whether a request runs, is replayed or is refused. Every way to claim a key ends here, apart from the fast
-- paths for a new key and a replay.
-- Locks: the key's row, unless the outcome is replay, conflict or mismatch. Those outcomes write nothing.
-- Waits: only for another open transaction that has claimed or changed this key. Set lock_timeout to limit that wait.
-- Standbys: if a commit's wait for the synchronous standby was cancelled, its rows are visible here, but a failover can
-- still lose them. A function that bases its result on a row without writing to it therefore emits an empty WAL
-- message. The caller's commit then waits until the standby has everything before that message, including the row.
-- Durability: a claim that a crash loses would let its retry do the work again. Every function that writes a claim,
-- a response or a decision therefore makes its transaction wait for the disk, even if synchronous_commit is off.
-- Plans: a session caches its query plans, and a plan that was made while the table was small may scan the whole table.
-- Every function that looks up one key therefore turns enable_seqscan off.
CREATE OR REPLACE FUNCTION guard.claim_key(
    p_scope         text,
    p_key           text,
    p_request_path  text,
    p_request_hash  bytea,
    p_lease         interval,
    p_ttl           interval,
    p_retry         text,
    p_previous_hash bytea DEFAULT NULL,
    p_token         bytea DEFAULT NULL,
    p_schema        text DEFAULT NULL,
    p_note          jsonb DEFAULT NULL
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row      guard.idempotency_keys;
    v_now      timestamptz;
    v_fence    bigint;
    v_result   guard.result;
    v_due      timestamptz;
    v_deadline timestamptz;
    -- Under SERIALIZABLE a lookup locks a whole index page, so claims of two different new keys could fail each other.
    -- At that isolation level, the insert is therefore tried before the lookup.
    v_look     boolean := current_setting('transaction_isolation') <> 'serializable';
BEGIN
    IF (p_lease > interval '0' AND p_lease <= interval '1 day' AND p_ttl >= p_lease AND p_ttl <= interval '3600 days') IS NOT TRUE THEN
        PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                  p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
    END IF;

    IF current_setting('synchronous_commit') = 'off' THEN
        SET LOCAL synchronous_commit = on;
    END IF;

    -- The loop repeats only if another transaction changed the key between two statements.
    FOR v_turn IN 1..100 LOOP
        v_now := clock_timestamp();

        IF v_look THEN
            SELECT * INTO v_row
              FROM guard.idempotency_keys AS k
             WHERE k.scope = p_scope AND k.key = p_key;

            IF FOUND THEN
                v_result := guard.classify_key(v_row, p_request_path, p_request_hash, p_previous_hash, v_now, NULL);
                IF v_result.outcome NOT IN ('replay', 'conflict') THEN
                    PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                              p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
                    IF v_result.outcome <> 'mismatch' AND v_row.completed_at IS NULL THEN
                        v_result := guard.classify_key(
                            v_row, p_request_path, p_request_hash, p_previous_hash, v_now,
                            guard.find_renewal(p_scope, p_key, nullif(v_row.fence, v_row.abandoned_fence)));
                    END IF;
                END IF;
                IF v_result.outcome IN ('replay', 'conflict', 'mismatch') THEN
                    IF current_setting('synchronous_standby_names') <> '' THEN
                        PERFORM pg_logical_emit_message(true, 'payonce', '');
                    END IF;
                    RETURN v_result;
                END IF;

                -- The lease or the TTL has expired. Take the row over, unless it changed since it was read.
                PERFORM 1
                  FROM guard.idempotency_keys AS k
                 WHERE k.scope = p_scope AND k.key = p_key
                   AND k.fence = v_row.fence
                   AND k.lease_until = v_row.lease_until
                   AND k.expires_at = v_row.expires_at
                   AND (k.completed_at IS NULL) = (v_row.completed_at IS NULL)
                   AND (k.note IS NULL)::int = (v_row.note IS NULL)::int
                   FOR NO KEY UPDATE;
                CONTINUE WHEN NOT FOUND;
                RETURN guard.take_over(
                    p_scope => p_scope, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
                    p_lease => p_lease, p_ttl => p_ttl, p_retry => p_retry, p_token => p_token, p_schema => p_schema,
                    p_note => p_note, p_same => v_result.outcome <> 'vacant', p_expired => v_result.outcome <> 'lapsed');
            END IF;
        END IF;

        -- The key may be new, so validate the arguments before inserting it. A text that is short in bytes is also
        -- short in characters, so this cheap test lets the usual arguments skip check_claim.
        IF ('' NOT IN (p_scope, p_key, p_request_path) AND octet_length(p_scope || p_key || p_request_path) <= 255
            AND octet_length(p_request_hash) = 32) IS NOT TRUE
        THEN
            PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                      p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        END IF;
        IF p_note IS NOT NULL THEN
            v_deadline := v_now + 10 * p_lease;
            v_due := v_now + p_lease;
        END IF;
        INSERT INTO guard.idempotency_keys AS k (
            scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at,
            claim_token, app_schema, note, deadline, due_at)
        VALUES (
            p_scope, p_key, p_request_path, p_request_hash,
            (date_part('epoch', v_now) * 1000000)::bigint,
            v_now, v_now + p_lease, v_now, v_now + p_ttl, p_token, p_schema, p_note, v_deadline, v_due)
        ON CONFLICT (scope, key) DO NOTHING
        RETURNING k.fence INTO v_fence;

        IF FOUND THEN
            v_result.recovered := false;
            EXIT;
        END IF;
        v_look := true;
    END LOOP;

    IF v_fence IS NULL THEN
        RAISE EXCEPTION 'the key changed hands 100 times during one claim; try again' USING ERRCODE = 'IK010';
    END IF;
    -- If the write waited for another transaction, part of the lease has already passed, so restart the lease.
    IF clock_timestamp() > v_now + p_lease / 10 THEN
        PERFORM guard.extend(p_scope => p_scope, p_key => p_key, p_fence => v_fence, p_lease => p_lease);
    END IF;
    v_result.outcome := 'claimed';
    v_result.fence := v_fence;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.claim_key IS
'Internal: the rules of claim and open_request. take_over describes p_retry.';
