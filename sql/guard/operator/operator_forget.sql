-- Deletes a completed key, or all completed keys of a scope, for an operator.
-- Locks: the rows that it deletes. If another transaction has changed one of them, this call waits for it to end.
CREATE OR REPLACE FUNCTION guard.operator_forget(
    p_scope        text,
    p_key          text,
    p_actor        text,
    p_reason       text,
    p_whole_scope  boolean DEFAULT false,
    OUT forgotten  bigint,
    OUT unfinished bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_row  guard.idempotency_keys;
    v_sent text;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    -- Deleting every key of a scope needs p_whole_scope. A null p_key is not enough, because an
    -- unset variable in a script also arrives as null.
    IF p_whole_scope AND p_key IS NOT NULL THEN
        RAISE EXCEPTION 'p_key must be null if p_whole_scope is set' USING ERRCODE = 'IK014';
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => CASE WHEN p_whole_scope THEN '*' ELSE p_key END, p_fence => 0);
    PERFORM guard.check_operator(p_actor, p_reason);

    IF EXISTS (SELECT 1 FROM guard.idempotency_keys AS k
                WHERE k.scope = p_scope AND (p_key IS NULL OR k.key = p_key) AND k.completed_at IS NOT NULL AND k.note IS NOT NULL)
    THEN
        RAISE WARNING 'a forgotten key had a note, and will no longer be reconciled';
    END IF;
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    v_sent := guard.sent_downstream_key(p_scope, p_key, v_row.request_path, v_row.request_hash);
    -- Log each deletion under the key's fencing token plus one. The token itself is already in operator_log if an
    -- operator resolved the key earlier.
    WITH deleted AS (
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND (p_key IS NULL OR k.key = p_key AND k.fence = v_row.fence)
           AND k.completed_at IS NOT NULL
        RETURNING k.scope, k.key, k.fence
    )
    INSERT INTO guard.operator_log AS l (
        scope, key, fence, action, actor, reason, forced, at, request_path, downstream_key, first_attempt_at)
    SELECT d.scope, d.key, d.fence + 1, 'forget', btrim(p_actor), btrim(p_reason), false, statement_timestamp(),
           split_part(v_row.request_path, chr(63), 1), v_sent, v_row.created_at
      FROM deleted AS d;
    GET DIAGNOSTICS forgotten = ROW_COUNT;
    -- Forgetting a whole scope is how a user's data is erased, so nothing of the user's requests may stay.
    IF p_whole_scope THEN
        UPDATE guard.operator_log AS l SET request_path = NULL, request_hash = NULL, downstream_key = NULL, note = NULL
         WHERE l.scope = p_scope AND l.request_path IS NOT NULL;
    END IF;

    SELECT count(*) INTO unfinished
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND (p_key IS NULL OR k.key = p_key);
END;
$function$;

COMMENT ON FUNCTION guard.operator_forget(text, text, text, text, boolean) IS
'Deletes a completed key and its stored response, so that a retry does the work again. With p_whole_scope and a null p_key, it
deletes every completed key of the scope. Each deleted key is recorded in guard.operator_log with p_actor and p_reason.
forgotten counts them. unfinished counts the keys that stay because they are running or in doubt; see operator_take.
Raises IK001, IK002 and IK014 for invalid arguments.';
