-- PostgreSQL's work for a call grows with its arguments and results, so a success has this short call of its own.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.complete_request(
    p_scope      text,
    p_key        text,
    p_fence      bigint,
    p_status     int,
    p_headers    jsonb,
    p_body       bytea,
    p_committing boolean DEFAULT false
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_result guard.result;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    -- A fast path for the lease holder. It writes the same row as end_request.
    IF p_status BETWEEN 100 AND 599 AND p_body IS NOT NULL AND jsonb_typeof(p_headers) = 'object'
        AND current_setting('transaction_isolation') = 'read committed'
    THEN
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = p_headers,
               response_body = p_body,
               completed_at = v_now,
               note = CASE WHEN k.created_at <> k.locked_at THEN k.note END, -- see drop_note
               expires_at = (k.expires_at AT TIME ZONE interval '0' + (v_now - k.locked_at)) AT TIME ZONE interval '0'
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL;
        IF FOUND THEN
            RETURN 'completed';
        END IF;
    END IF;

    v_result := guard.end_request(
        p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_recovered => false, p_target => NULL,
        p_request_hash => NULL, p_status => p_status, p_headers => p_headers, p_body => p_body,
        p_result => 'success', p_transaction => 'open', p_recovers => false, p_store_408 => false, p_ttl => NULL);
    IF p_committing AND v_result.outcome <> 'completed' THEN
        RAISE EXCEPTION 'the response was not stored, so this transaction must not commit' USING ERRCODE = 'IK019';
    END IF;
    RETURN v_result.outcome;
END;
$function$;

COMMENT ON FUNCTION guard.complete_request IS
'The short form of close_request for a success. It is safe to repeat, and returns one of:
  completed  This attempt''s response is stored.
  conflict   The attempt has lost its claim. Roll back the handler''s transaction, if any, and call close_request.
With p_committing, it raises IK019 instead of returning conflict, so COMMIT can be sent without waiting for the result.
Raises the errors of complete.';
