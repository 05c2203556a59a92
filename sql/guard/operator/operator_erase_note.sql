-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.operator_erase_note(p_scope text, p_key text, p_actor text, p_reason text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_row guard.idempotency_keys;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    PERFORM guard.check_operator(p_actor, p_reason);
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key FOR UPDATE;
    UPDATE guard.operator_log AS l SET note = NULL WHERE l.scope = p_scope AND l.key = p_key AND l.note IS NOT NULL;
    IF NOT FOUND AND v_row.note IS NULL THEN
        RETURN false;
    END IF;
    IF v_row.key IS NULL THEN -- the key was released
        SELECT max(l.fence) INTO v_row.fence FROM guard.operator_log AS l WHERE l.scope = p_scope AND l.key = p_key;
    END IF;
    IF guard.is_held(p_scope, p_key) THEN
        RAISE EXCEPTION 'an attempt is running; erase the note when it has ended' USING ERRCODE = 'IK014';
    END IF;
    -- The note kept retries from running, and has_effects now does. The log needs a fencing token of its own.
    UPDATE guard.idempotency_keys AS k
       SET note = NULL, has_effects = true, fence = k.fence + 1, claim_token = NULL
     WHERE k.scope = p_scope AND k.key = p_key;
    INSERT INTO guard.operator_log AS l (scope, key, fence, action, actor, reason, forced, at)
    VALUES (p_scope, p_key, v_row.fence + 1, 'erase_note', btrim(p_actor), btrim(p_reason), false, v_now);
    IF v_row.note IS NOT NULL THEN
        RAISE WARNING 'this key had a note, and will no longer be reconciled';
    END IF;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION guard.operator_erase_note(text, text, text, text) IS
'Deletes a key''s note, also if the key was released, and records p_actor and p_reason in guard.operator_log. The key is
then no longer reconciled. Returns false if there is no note.
Raises IK001, IK002 and IK014 for invalid arguments, and IK014 while an attempt holds the key.';
