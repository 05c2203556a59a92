-- Decides what happens to a key after its handler has run: the response is stored, the key is released, or the key is
-- left in doubt. complete_request stores a success in its own fast path, and uses this function for everything else.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.end_request(
    p_scope        text,
    p_key          text,
    p_fence        bigint,
    p_recovered    boolean,
    p_target       text,
    p_request_hash bytea,
    p_status       int,
    p_headers      jsonb,
    p_body         bytea,
    p_result       text,
    p_transaction  text,
    p_recovers     boolean,
    p_store_408    boolean,
    p_ttl          interval
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_meaning   text := guard.classify_result(p_result, p_status, p_store_408);
    v_final     boolean := v_meaning IN ('success', 'failure');
    v_held      boolean := false;
    -- The response to store, and whether the claim that stores it followed an unfinished attempt.
    v_status    int := p_status;
    v_headers   jsonb := p_headers;
    v_body      bytea := p_body;
    v_recovered boolean := p_recovered;
    v_row       guard.idempotency_keys;
    v_result    guard.result;
BEGIN
    IF (p_transaction IN ('none', 'open', 'ended')) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_transaction must be none, open, committing or ended' USING ERRCODE = 'IK016';
    END IF;
    IF (p_result IN ('by_status', 'success', 'failure', 'no_effect', 'unknown')) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_result must be by_status, success, failure, no_effect or unknown' USING ERRCODE = 'IK018';
    END IF;
    IF p_transaction = 'open' AND v_meaning <> 'success' THEN
        v_result.outcome := 'failed';
        RETURN v_result;
    END IF;

    -- Store the response of a success or a final failure. The exception is a success whose transaction has rolled
    -- back, because its response would report rows that do not exist.
    IF v_final AND NOT (v_meaning = 'success' AND p_transaction = 'ended') THEN
        IF p_body IS NULL THEN
            v_status := 409;
            v_headers := jsonb_build_object('Content-Type', 'application/problem+json');
            v_body := convert_to(jsonb_build_object(
                'type', 'https://github.com/payonce/payonce/blob/main/docs/problems.md#answer_not_stored',
                'title', 'The work was done; its answer was too large to be stored',
                'detail', 'Only the first caller received the response. Look up the result instead of retrying.',
                'status', v_status, 'code', 'answer_not_stored', 'retry', 'never')::text, 'UTF8');
        END IF;
        IF v_meaning = 'success' THEN
            PERFORM guard.drop_note(p_scope, p_key, p_fence);
        END IF;
        v_result := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => p_fence,
                                   p_status => v_status, p_headers => v_headers, p_body => v_body);
        -- This attempt lost its claim, but its work is done. Claim the key again and store the response, unless another
        -- attempt is running or has finished.
        IF v_result.outcome <> 'completed' AND p_transaction = 'none' THEN
            v_result := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => guard.request_path(p_target),
                                    p_request_hash => p_request_hash, p_lease => least(p_ttl, interval '1 minute'),
                                    p_ttl => p_ttl, p_recovers => true);
            IF v_result.outcome = 'claimed' THEN
                v_recovered := v_result.recovered;
                v_result := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_result.fence,
                                           p_status => v_status, p_headers => v_headers, p_body => v_body);
            END IF;
        END IF;
        IF v_result.outcome = 'completed' THEN
            -- This attempt's failure proves nothing about the attempt before it.
            IF v_recovered AND v_meaning = 'failure' THEN
                PERFORM guard.record_dropped_doubt(p_scope, p_key, 'covered');
            END IF;
            v_result.response_body := NULL; -- the caller has it
            RETURN v_result;
        END IF;
        v_result := NULL;
    ELSE
        -- Lock before reading has_effects: the handler's own commit may still be in progress.
        v_held := guard.hold(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        IF v_held AND (v_meaning = 'unknown' OR v_meaning = 'error' AND p_transaction = 'none') THEN
            PERFORM guard.record_commit(p_scope => p_scope, p_key => p_key, p_fence => p_fence::text);
        END IF;
        SELECT * INTO v_row
          FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key AND k.fence = p_fence;

        v_result.outcome := 'abandoned';
        IF v_row.has_effects IS NOT TRUE AND v_meaning <> 'unknown'
            AND (v_meaning = 'no_effect' AND NOT p_recovered OR p_transaction = 'ended' AND NOT p_recovers)
            AND (v_row.note IS NULL OR p_result = 'no_effect' AND v_row.created_at = v_row.locked_at)
        THEN
            IF p_recovered AND v_held THEN
                PERFORM guard.record_dropped_doubt(p_scope, p_key, 'covered');
            END IF;
            PERFORM guard.release(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
            v_result.outcome := 'released';
        -- A timeout middleware may have sent this error while the handler is still running. Keep the lease in that
        -- case, or a retry would run concurrently with the handler.
        ELSIF (p_recovers AND v_meaning = 'error' AND p_status IN (408, 503, 504)) IS NOT TRUE THEN
            PERFORM guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        END IF;
    END IF;
    IF v_final THEN
        v_result.outcome := CASE WHEN v_held THEN 'failed' ELSE 'conflict' END;
    END IF;

    -- Return the stored response if there is one: another attempt may have completed the key, or a commit of this
    -- attempt that seemed to fail may have succeeded.
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    IF v_row.completed_at IS NOT NULL
        AND (v_row.fence = p_fence OR v_row.request_hash = p_request_hash AND v_row.request_path = guard.request_path(p_target))
    THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
        v_result.outcome := CASE WHEN v_row.fence = p_fence THEN 'completed' ELSE 'replay' END;
        v_result.response_status := v_row.response_status;
        v_result.response_headers := v_row.response_headers;
        v_result.response_body := v_row.response_body;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.end_request(text, text, bigint, boolean, text, bytea, int, jsonb, bytea, text, text, boolean, boolean, interval) IS
'Internal: the rules of close_request.';
