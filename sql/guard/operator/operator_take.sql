-- Takes an unfinished key over, so that an operator can release or resolve it.
-- Locks: the key's row, whatever the outcome. If another transaction has changed the row, this call waits for it to
-- end.
CREATE OR REPLACE FUNCTION guard.operator_take(
    p_scope     text,
    p_key       text,
    p_action    text,
    p_actor     text,
    p_reason    text,
    p_force     boolean DEFAULT false,
    p_lease     interval DEFAULT '60 seconds',
    OUT outcome text,
    OUT fence   bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row      guard.idempotency_keys;
    v_released guard.idempotency_keys;
    v_sent     text;
    v_now      timestamptz;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    IF p_action IS NULL OR p_action NOT IN ('release', 'resolve') THEN
        RAISE EXCEPTION 'p_action must be release or resolve' USING ERRCODE = 'IK014';
    END IF;
    PERFORM guard.check_operator(p_actor, p_reason);
    IF p_lease IS NULL OR p_lease <= interval '0' OR p_lease > interval '1 day' THEN
        RAISE EXCEPTION 'p_lease must be longer than 0 and at most 1 day' USING ERRCODE = 'IK005';
    END IF;

    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR UPDATE;
    IF NOT FOUND THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
        outcome := 'gone';
        RETURN;
    END IF;
    IF v_row.completed_at IS NOT NULL THEN
        outcome := 'completed';
        RETURN;
    END IF;
    v_now := clock_timestamp();
    v_row.lease_until := greatest(v_row.lease_until, guard.find_renewal(p_scope, p_key, nullif(v_row.fence, v_row.abandoned_fence)));
    IF v_row.lease_until > v_now AND p_force IS NOT TRUE THEN
        outcome := 'held';
        RETURN;
    END IF;

    IF p_action = 'release' THEN -- the log keeps what operator_search needs to find the key, but no query string
        v_released := v_row;
        v_sent := guard.sent_downstream_key(p_scope, p_key, v_row.request_path, v_row.request_hash);
    END IF;
    IF p_action = 'release' AND v_row.note IS NOT NULL THEN
        RAISE WARNING 'this key had a note, and will no longer be reconciled';
        v_row.note := NULL;
        v_row.has_effects := true; -- in case the operator does not go on to release it
    END IF;

    -- Keep the TTL that the original claim requested.
    UPDATE guard.idempotency_keys AS k
       SET fence = k.fence + 1,
           claim_token = NULL,
           note = v_row.note,
           has_effects = v_row.has_effects,
           locked_at = v_now,
           lease_until = v_now + p_lease,
           expires_at = v_now + greatest(v_row.expires_at - v_row.locked_at, p_lease)
     WHERE k.scope = p_scope AND k.key = p_key
    RETURNING k.fence INTO fence;
    INSERT INTO guard.operator_log AS l (
        scope, key, fence, action, actor, reason, forced, at, request_path, downstream_key, first_attempt_at, note)
    VALUES (p_scope, p_key, fence, p_action, btrim(p_actor), btrim(p_reason), v_row.lease_until > v_now, v_now,
            split_part(v_released.request_path, chr(63), 1), v_sent, v_released.created_at, v_released.note);
    outcome := 'taken';
END;
$function$;

COMMENT ON FUNCTION guard.operator_take(text, text, text, text, text, boolean, interval) IS
'Takes an unfinished key over for an operator, who then calls release, complete or abandon with the returned fence. The
earlier holder''s fencing token becomes stale. The outcome is one of:
  taken      p_action (release or resolve), p_actor and p_reason are recorded in guard.operator_log.
  held       An attempt is running and p_force is not set. Nothing changed.
  completed  The key already has a response. Nothing changed.
  gone       The key does not exist.
The action release moves a note to the log for 90 days, with a warning. After resolve, a key with a note is still
reconciled.
Raises IK001, IK002, IK005 and IK014 for invalid arguments.';
