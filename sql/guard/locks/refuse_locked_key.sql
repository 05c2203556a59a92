-- Decides a request's outcome when another session holds the advisory locks on its key (see lock_key). The request is
-- not always refused, because the other session might just be replaying a stored response. If the key has an unexpired
-- row, that row determines the outcome: replay, conflict or mismatch.
-- Locks: the same as lock_key.
CREATE OR REPLACE FUNCTION guard.refuse_locked_key(
    p_scope         text,
    p_key           text,
    p_target        text,
    p_request_hash  bytea,
    p_previous_hash bytea
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_row    guard.idempotency_keys;
    v_same   boolean;
    v_result guard.result;
BEGIN
    -- First ask whether the session that holds the locks is running the same request, and then read the key's row. In
    -- this order, the read finds the row even if that session commits and releases its locks between the two steps.
    v_same := guard.lock_key(p_scope, p_key, p_target, p_request_hash, 1, v_now, 'compare');
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    IF FOUND THEN
        v_result := guard.classify_key(
            v_row, guard.request_path(p_target), p_request_hash, p_previous_hash, v_now, NULL);
    END IF;
    IF v_result.outcome = 'replay' THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
    ELSE
        v_result.outcome := CASE WHEN v_result.outcome IN ('conflict', 'lapsed') THEN 'conflict'
                                 WHEN v_result.outcome = 'mismatch' THEN 'mismatch'
                                 WHEN v_same THEN 'conflict' ELSE 'mismatch' END;
        v_result.recovered := false;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.refuse_locked_key(text, text, text, bytea, bytea) IS
'Internal: returns replay, conflict or mismatch for a key that lock_key could not lock.';
