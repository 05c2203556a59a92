-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.complete(
    p_scope   text,
    p_key     text,
    p_fence   bigint,
    p_status  int,
    p_headers jsonb,
    p_body    bytea
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_utc     CONSTANT interval := interval '0'; -- an offset is faster than a zone name
    v_row     guard.idempotency_keys;
    v_now     timestamptz := clock_timestamp();
    v_address tid;
    v_result  guard.result;
BEGIN
    IF p_status IS NULL OR p_status NOT BETWEEN 100 AND 599 THEN
        RAISE EXCEPTION 'p_status must be an HTTP status, 100 to 599' USING ERRCODE = 'IK008';
    END IF;
    IF jsonb_typeof(p_headers) <> 'object' THEN
        RAISE EXCEPTION 'p_headers must be a JSON object or null' USING ERRCODE = 'IK009';
    END IF;
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;

    -- The TTL restarts at completion, so that the response is replayed even if the work took longer than the TTL. The
    -- new expiry is computed in UTC, because Citus rejects arithmetic on a column if the result depends on the
    -- session's time zone.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = coalesce(p_headers, '{}'),
               response_body = coalesce(p_body, ''),
               completed_at = v_now,
               expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = coalesce(p_headers, '{}'),
               response_body = coalesce(p_body, ''),
               completed_at = v_now,
               expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL;
    END IF;

    IF FOUND THEN
        v_result.outcome := 'completed';
        v_result.fence := p_fence;
        v_result.recovered := false;
        v_result.response_status := p_status;
        v_result.response_headers := coalesce(p_headers, '{}');
        v_result.response_body := coalesce(p_body, '');
        RETURN v_result;
    END IF;

    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    v_result.recovered := false;
    IF v_address = '(0,0)' THEN
        v_result.outcome := 'gone';
        RETURN v_result;
    END IF;

    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;

    IF NOT FOUND THEN
        v_result.outcome := 'gone';
    ELSIF v_row.completed_at IS NULL THEN
        v_result.outcome := 'conflict';
        v_result.retry_after_ms := guard.retry_after_ms(v_row.lease_until - v_now);
    ELSE
        v_result.outcome := 'replay';
        v_result.response_status := v_row.response_status;
        v_result.response_headers := v_row.response_headers;
        v_result.response_body := v_row.response_body;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.complete(text, text, bigint, int, jsonb, bytea) IS
'Stores the response and ends the claim. p_fence is the fencing token that claim returned. The outcome is one of:
  completed  The response is stored, and every retry gets it.
  replay     A response was stored earlier. Send the one in this result instead of your own.
  conflict   Another attempt took the key over. Respond with 409 instead of your own result.
  gone       The key was released or purged after your lease expired. Nothing is stored.
p_headers is a JSON object or null. A null p_body is stored as empty. The claim''s TTL starts again.
Raises IK001, IK002 and IK007 to IK009 for invalid arguments.';
