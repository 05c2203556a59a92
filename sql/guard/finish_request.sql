-- Decides what a handler's response means for its key: store, release or leave in doubt.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.finish_request(
    p_scope        text,
    p_key          text,
    p_fence        bigint,
    p_recovered    boolean,
    p_target       text,
    p_request_hash bytea,
    p_status       int,
    p_headers      jsonb,
    p_body         bytea,
    p_no_effect    boolean DEFAULT false,
    p_transaction  text DEFAULT 'none',
    p_recovers     boolean DEFAULT false,
    p_store_408    boolean DEFAULT false,
    p_ttl          interval DEFAULT '24 hours'
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_no_effect boolean := p_no_effect OR p_status IN (307, 308, 401, 425, 429);
    v_final     boolean := NOT v_no_effect AND p_status < 500 AND (p_status <> 408 OR p_store_408);
    v_success   boolean := v_final AND p_status < 400;
    v_held      boolean;
    v_row       guard.idempotency_keys;
    v_result    guard.result;
BEGIN
    IF (p_transaction IN ('none', 'open', 'ended')) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_transaction must be none, open or ended' USING ERRCODE = 'IK016';
    END IF;
    IF p_transaction = 'open' AND v_success IS NOT TRUE THEN
        v_result.outcome := 'failed';
        RETURN v_result;
    END IF;

    -- A success is never stored apart from the rows that it reports.
    IF v_final AND NOT (v_success AND p_transaction = 'ended') THEN
        IF p_body IS NULL THEN
            p_status := 409;
            p_headers := jsonb_build_object('Content-Type', 'application/problem+json');
            p_body := convert_to(jsonb_build_object(
                'type', 'https://github.com/payonce/payonce/blob/main/docs/problems.md#answer_not_stored',
                'title', 'The work was done; its answer was too large to be stored',
                'detail', 'Only the first caller received the response. Look up the result instead of retrying.',
                'status', p_status, 'code', 'answer_not_stored', 'retry', 'never')::text, 'UTF8');
        END IF;
        v_result := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => p_fence,
                                   p_status => p_status, p_headers => p_headers, p_body => p_body);
        -- A late result is still the result: keep it unless another attempt is running.
        IF v_result.outcome <> 'completed' AND p_transaction = 'none' THEN
            v_result := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => guard.request_path(p_target),
                                    p_request_hash => p_request_hash, p_lease => least(p_ttl, interval '1 minute'), p_ttl => p_ttl);
            IF v_result.outcome = 'claimed' THEN
                v_result := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_result.fence,
                                           p_status => p_status, p_headers => p_headers, p_body => p_body);
            END IF;
        END IF;
        IF v_result.outcome = 'completed' THEN
            v_result.response_body := NULL; -- the caller has it
            RETURN v_result;
        END IF;
        v_result := NULL;
        v_held := false;
    ELSIF v_no_effect AND NOT p_recovered OR p_transaction = 'ended' AND NOT p_recovers THEN
        v_held := guard.release(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_result.outcome := 'released';
    ELSE
        v_held := guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_result.outcome := 'abandoned';
    END IF;
    IF v_final THEN
        v_result.outcome := CASE WHEN v_held THEN 'failed' ELSE 'conflict' END;
    END IF;

    -- Another attempt may have won, or a commit that seemed lost went through.
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    IF v_row.completed_at IS NOT NULL
        AND (v_row.fence = p_fence OR v_row.request_hash = p_request_hash AND v_row.request_path = guard.request_path(p_target))
    THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see guard.claim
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

COMMENT ON FUNCTION guard.finish_request(text, text, bigint, boolean, text, bytea, int, jsonb, bytea, boolean, text, boolean, boolean, interval) IS
'Ends a request that begin_request claimed. Safe to repeat. 307, 308, 401, 425, 429 and p_no_effect release the key; 5xx and
408 (unless p_store_408) leave it in doubt; any other response is stored. A null p_body means too large to store. Outcomes:
  completed, released, abandoned  send the handler''s response.
  replay                          send the response in this row.
  conflict                        another attempt took the key over: respond with 409.
  failed                          the handler''s transaction did not commit: respond with 500.
If the handler has a transaction, call this inside it with p_transaction = open, and commit only on completed. Otherwise, or
if the commit fails, roll back and call again with ended. That releases the key after a failure, unless p_recovers is set.
Raises IK016 for another p_transaction, and the errors of complete.';
