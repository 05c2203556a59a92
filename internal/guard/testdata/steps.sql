-- Helpers for the steps in steps_test.go: short forms of the guard's calls, and text forms of their results.
CREATE SCHEMA test;
SET search_path = test;

CREATE FUNCTION claim(
    p_key text DEFAULT 'key', p_body text DEFAULT 'body', p_path text DEFAULT 'POST /v1/charges',
    p_scope text DEFAULT 'scope')
RETURNS guard.result LANGUAGE sql AS $$
    SELECT guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_path,
                       p_request_hash => sha256(convert_to(p_body, 'UTF8')), p_recovers => true);
$$;

CREATE FUNCTION complete(p_fence bigint, p_response text DEFAULT 'done', p_key text DEFAULT 'key')
RETURNS guard.result LANGUAGE sql AS $$
    SELECT guard.complete(p_scope => 'scope', p_key => p_key, p_fence => p_fence, p_status => 201,
                          p_headers => '{"Location": "/1"}', p_body => convert_to(p_response, 'UTF8'));
$$;

-- Returns a result as text: every column that is not null, and the word retry if the retry delay is
-- valid.
CREATE FUNCTION words(p_answer guard.result) RETURNS text LANGUAGE sql AS $$
    SELECT concat_ws(' ',
        p_answer.outcome,
        CASE WHEN p_answer.fence > 0 THEN 'fence' END,
        CASE p_answer.recovered WHEN true THEN 'recovered' WHEN false THEN NULL ELSE 'recovered unknown' END,
        p_answer.response_status, p_answer.response_headers, encode(p_answer.response_body, 'escape'),
        CASE WHEN p_answer.retry_after_ms BETWEEN 1 AND 1000 THEN 'retry' ELSE p_answer.retry_after_ms::text END);
$$;

CREATE FUNCTION fence(p_key text DEFAULT 'key') RETURNS bigint LANGUAGE sql AS $$
    SELECT k.fence FROM guard.idempotency_keys AS k WHERE k.key = p_key;
$$;

-- Lets time pass for every key, by moving its timestamps back.
CREATE FUNCTION elapse(p_time interval) RETURNS void LANGUAGE sql AS $$
    UPDATE guard.idempotency_keys
       SET locked_at = locked_at - p_time, lease_until = lease_until - p_time, created_at = created_at - p_time,
           completed_at = completed_at - p_time, expires_at = expires_at - p_time,
           deadline = deadline - p_time, due_at = due_at - p_time;
    UPDATE guard.renewals SET lease_until = lease_until - p_time;
    UPDATE guard.dropped_doubts SET first_attempt_at = first_attempt_at - p_time, dropped_at = dropped_at - p_time;
$$;

-- Returns all rows with their ctids. Two results are equal only if nothing was written in between.
CREATE FUNCTION everything() RETURNS text LANGUAGE sql AS $$
    SELECT string_agg(k.ctid || ' ' || k, E'\n' ORDER BY k.key) FROM guard.idempotency_keys AS k;
$$;

-- open_request for the request of claim(). p_options may contain the words recovers and transactional.
CREATE FUNCTION open_key(p_key text DEFAULT 'key', p_options text DEFAULT '', p_token text DEFAULT 'token') RETURNS text LANGUAGE sql AS $$
    SELECT concat_ws(' ', o.outcome, CASE WHEN o.recovered THEN 'recovered' END)
      FROM guard.open_request('scope', p_key, 'POST /v1/charges', sha256('body'), NULL, decode(md5(p_token), 'hex'),
                              p_options ~ 'recovers', p_options ~ 'transactional') AS o;
$$;

-- The state of a key, and whether it has recorded effects.
CREATE FUNCTION key_state(p_key text DEFAULT 'key') RETURNS text LANGUAGE sql AS $$
    SELECT coalesce((SELECT concat_ws(' ', i.state, CASE WHEN k.has_effects THEN 'effects' END)
                       FROM guard.inspect('scope', p_key) AS i JOIN guard.idempotency_keys AS k USING (scope, key)), 'absent');
$$;

-- Keep one value from one step to a later one.
CREATE FUNCTION remember(p_value anyelement) RETURNS text LANGUAGE sql AS $$ SELECT set_config('test.value', p_value::text, true) $$;
CREATE FUNCTION recall() RETURNS text LANGUAGE sql AS $$ SELECT current_setting('test.value') $$;

CREATE FUNCTION cancel(p_key text, p_token text DEFAULT 'token') RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    v_ok boolean := guard.cancel_request('scope', p_key, decode(md5(p_token), 'hex'));
BEGIN
    RETURN v_ok || ' ' || key_state(p_key);
END;
$$;

-- Returns the outcome and the state of the key afterwards.
CREATE FUNCTION close_key(p_key text, p_fence bigint, p_status int, p_result text, p_transaction text, p_options text DEFAULT '')
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    v_outcome text;
BEGIN
    IF p_options ~ 'committed' THEN
        PERFORM guard.record_commit('scope', p_key, p_fence::text);
    END IF;
    SELECT c.outcome INTO v_outcome
      FROM guard.close_request('scope', p_key, p_fence::text, p_options ~ 'recovered', 'POST /v1/charges', sha256('body'), p_status,
                               '{"a": "b"}', 'done', p_result, p_transaction, p_options ~ 'recovers', p_options ~ 'store 408') AS c;
    RETURN v_outcome || ' ' || key_state(p_key);
END;
$$;

-- Returns the outcome and the state of the key afterwards.
CREATE FUNCTION respond(p_key text, p_fence bigint, p_status int, p_transaction text DEFAULT 'none', p_flag text DEFAULT '')
RETURNS text LANGUAGE sql AS $$
    SELECT f.outcome || ' ' || coalesce((SELECT i.state FROM guard.inspect('scope', p_key) AS i), 'absent')
      FROM guard.close_request('scope', p_key, p_fence::text, false, 'POST /v1/charges', sha256('body'), p_status, '{}',
                               'done', 'by_status', p_transaction, p_store_408 => p_flag = 'store 408') AS f;
$$;

-- Puts a key in a state, and describes the result of one call and the row that it leaves.
CREATE FUNCTION try_key(p_state text, p_target text, p_body bytea, p_previous bytea, p_general boolean) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    c_token  CONSTANT bytea := '0123456789abcdef';
    v_fence  bigint;
    v_result text;
BEGIN
    DELETE FROM guard.idempotency_keys;
    IF p_state <> 'absent' THEN
        v_fence := (claim()).fence;
    END IF;
    IF p_state ~ 'completed' THEN
        PERFORM complete(v_fence);
    ELSIF p_state = 'empty response' THEN
        PERFORM guard.complete('scope', 'key', v_fence, 204, NULL, NULL);
    END IF;
    PERFORM elapse(CASE WHEN p_state ~ 'TTL' THEN interval '1 day' WHEN p_state ~ 'lease' THEN '1 hour' ELSE '0' END);
    IF p_general THEN
        SELECT (c.outcome, coalesce(c.response_status, 0), coalesce(c.response_headers, '{}'), c.response_body, c.fence IS NOT NULL,
                c.recovered, c.outcome = 'claimed', c.recovered) INTO v_result
          FROM guard.claim_key('scope', 'key', p_target, sha256(p_body), '1 hour', '2 hours', 'never', sha256(p_previous), c_token) AS c;
    ELSE
        SELECT (o.outcome, o.status, o.headers, o.body, o.fence <> '0', o.recovered, o.downstream_key <> '', o.check_first) INTO v_result
          FROM guard.open_request('scope', 'key', p_target, sha256(p_body), sha256(p_previous), c_token, false, false, 3600, 7200) AS o;
    END IF;
    RETURN v_result || (
        SELECT (k.request_path, k.request_hash, k.fence - v_fence, k.claim_token, k.has_effects, k.response_status, k.response_body,
                k.lease_until - k.locked_at,
                -- A refusal extends the TTL from the current time, which differs between the two calls.
                date_trunc(CASE WHEN v_result ~ 'in_doubt' THEN 'hour' ELSE 'microsecond' END,
                           k.expires_at - coalesce(k.completed_at, k.locked_at)),
                k.created_at = k.locked_at)::text
          FROM guard.idempotency_keys AS k);
END;
$$;

CREATE FUNCTION open_keys(p_keys text[], p_recovers boolean DEFAULT false) RETURNS text LANGUAGE sql AS $$
    SELECT string_agg(concat_ws(' ', o.member, o.outcome, nullif(o.status, 0), encode(o.body, 'escape'),
                                CASE WHEN o.check_first THEN 'check' END), ', ' ORDER BY o.member)
      FROM (VALUES (ARRAY[cardinality(p_keys)])) AS v (n),
           guard.open_requests(array_fill('scope'::text, n), p_keys, array_fill('POST /v1/charges'::text, n), array_fill(sha256('body'), n),
                               array_fill(decode(md5('token'), 'hex'), n), array_fill(p_recovers, n),
                               array_fill(60::float8, n), array_fill(86400::float8, n)) AS o;
$$;

-- open_key with a note.
CREATE FUNCTION open_noted(p_options text DEFAULT '', p_note text DEFAULT '{"order": 1}', p_key text DEFAULT 'key', p_schema text DEFAULT NULL)
RETURNS text LANGUAGE sql AS $$
    SELECT concat_ws(' ', o.outcome, CASE WHEN o.check_first THEN 'check' END)
      FROM guard.open_request_with_note('scope', p_key, 'POST /v1/charges', sha256('body'), NULL, decode(md5('token'), 'hex'),
                                        p_options ~ 'recovers', p_options ~ 'transactional', 60, 86400, p_schema, p_note) AS o;
$$;

CREATE FUNCTION settle(p_verdict text, p_status int, p_ticket text DEFAULT recall()) RETURNS text LANGUAGE sql AS $$
    SELECT guard.settle_doubt('scope', 'key', p_ticket, p_verdict, p_status, NULL, 'settled');
$$;
