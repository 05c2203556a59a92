-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.finish(
    p_ticket    text,
    p_status    int,
    p_body      text DEFAULT '',
    p_headers   text DEFAULT '{"Content-Type": "application/json"}',
    p_result    text DEFAULT 'by_status',
    OUT status  int,
    OUT headers text,
    OUT body    text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    -- This repeats the test of parse_ticket, to save the nested call.
    v_ticket  jsonb := CASE WHEN p_ticket LIKE '{"key": "%"fence": "%"scope": "%"recovered": %}' THEN p_ticket::jsonb
                            ELSE guard.parse_ticket(p_ticket) END;
    v_scope   text := v_ticket ->> 'scope';
    v_key     text := v_ticket ->> 'key';
    v_fence   bigint := (v_ticket ->> 'fence')::bigint;
    v_now     timestamptz := clock_timestamp();
    v_headers jsonb;
    v_outcome text;
    v_closed  record;
BEGIN
    IF (p_status BETWEEN 100 AND 599) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_status must be 100 to 599' USING ERRCODE = 'IK008';
    END IF;
    -- The work is already done, so accept every spelling of "nothing". PHP encodes an empty map as [].
    status := p_status;
    headers := CASE WHEN p_headers NOT IN ('', '[]', 'null') THEN p_headers ELSE '{}' END;
    v_headers := headers::jsonb;
    -- A package replays only strings, and many frameworks keep a header's value as a list or a number.
    IF jsonb_path_match(v_headers, 'strict $.*.type() != "string"', '{}', true) THEN
        SELECT coalesce(jsonb_object_agg(h.key, j.joined), '{}') INTO v_headers
          FROM jsonb_each(v_headers) AS h,
               LATERAL (SELECT CASE WHEN count(e.value) > 1 AND lower(h.key COLLATE "C") = 'set-cookie' THEN h.value
                                    ELSE to_jsonb(string_agg(e.value, ', ')) END
                          FROM jsonb_array_elements_text('[]' || h.value) AS e) AS j (joined)
         WHERE j.joined IS NOT NULL;
        headers := v_headers::text;
    END IF;
    -- These are returned but not stored: a replay would hand out an old session, and its server frames the body anew.
    IF lower(v_headers::text COLLATE "C") LIKE ANY (ARRAY[
        '{%"set-cookie"%', '{%"content-length"%', '{%"transfer-encoding"%']) THEN
        v_headers := v_headers - ARRAY(SELECT h.name FROM jsonb_object_keys(v_headers) AS h (name)
            WHERE lower(h.name COLLATE "C") IN ('set-cookie', 'content-length', 'transfer-encoding'));
    END IF;
    body := coalesce(p_body, '');
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    -- A fast path for the lease holder's success. It takes the lock of hold, and writes the row of complete_request.
    IF p_status BETWEEN 200 AND 399 AND p_result IN ('by_status', 'success') AND jsonb_typeof(v_headers) = 'object'
        AND current_setting('transaction_isolation') = 'read committed'
    THEN
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = v_headers,
               response_body = convert_to(body, 'UTF8'),
               completed_at = v_now,
               note = CASE WHEN k.created_at <> k.locked_at THEN k.note END, -- see drop_note
               expires_at = (k.expires_at AT TIME ZONE interval '0' + (v_now - k.locked_at)) AT TIME ZONE interval '0'
         WHERE k.scope = v_scope AND k.key = v_key
           AND k.fence = v_fence
           AND k.completed_at IS NULL;
        IF FOUND THEN
            RETURN;
        END IF;
    END IF;
    -- The caller's own code has run, so its redirect is not that of a router, which by_status takes it for.
    IF p_status IN (307, 308) AND coalesce(p_result, 'by_status') = 'by_status' THEN
        p_result := 'success';
    END IF;
    -- The caller's transaction may contain its order. Only an error keeps a second order from committing.
    IF guard.classify_result(p_result, p_status, false) = 'success' THEN
        IF NOT guard.hold(v_scope, v_key, v_fence) THEN
            RAISE EXCEPTION 'this attempt no longer holds its key, so its transaction must not commit'
                USING ERRCODE = 'IK019';
        END IF;
        v_outcome := guard.complete_request(v_scope, v_key, v_fence, status, v_headers, convert_to(body, 'UTF8'));
    END IF;
    IF v_outcome IS DISTINCT FROM 'completed' THEN
        v_closed := guard.close_request(
            v_scope, v_key, v_fence::text, (v_ticket ->> 'recovered')::boolean, v_ticket ->> 'target',
            decode(v_ticket ->> 'hash', 'hex'), status, v_headers::text, convert_to(body, 'UTF8'), p_result,
            p_recovers => (v_ticket ->> 'recovers')::boolean, p_ttl_seconds => (v_ticket ->> 'ttl')::float8,
            p_schema => v_ticket ->> 'schema');
        IF v_closed.outcome NOT IN ('completed', 'released', 'abandoned') THEN
            SELECT * INTO status, headers, body
              FROM guard.build_response(v_closed.outcome, v_closed.status, v_closed.headers, v_closed.body);
        ELSIF v_closed.outcome = 'abandoned' AND p_status IN (401, 425, 429)
            AND coalesce(p_result, 'by_status') = 'by_status'
        THEN
            RAISE WARNING 'the status % does not release an idempotency key, so this key is in doubt', p_status
                USING HINT = 'Limit and authenticate before start. If no work began, pass no_effect as p_result.';
        END IF;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.finish(text, int, text, text, text) IS
'Ends a request that start claimed, and returns the status, headers and body to send after the commit. Call it in the
transaction that writes the work''s rows. p_headers is a JSON object. Its numbers become strings, its lists are joined
with commas, and its nulls are left out. Several cookies stay a list, because each needs a header of its own.
Set-Cookie, Content-Length and Transfer-Encoding are returned but never stored.
p_result is that of close_request, except that 307 and 308 are successes. By default, a success or a decline is stored,
and 401, 408, 425, 429 or a 5xx leaves the key in doubt.
A success raises IK019 if the key was taken over or already has a response. Roll back and send 500; a retry gets the
stored response. Raises IK008, IK009, IK017 and IK018 for invalid arguments.';
