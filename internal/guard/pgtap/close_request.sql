-- guard.close_request
BEGIN;
SELECT plan(45);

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

SELECT is(close_key(c::text, (claim(c::text)).fence, status, result, tx, options), expected, c::text)
  FROM (VALUES
    (201, 'by_status', 'none', '', 'completed completed'), (402, 'by_status', 'none', '', 'completed completed'),
    (201, NULL, 'none', '', 'completed completed'), (429, 'by_status', 'none', '', 'released absent'),
    (500, 'by_status', 'none', '', 'abandoned in_doubt effects'), (503, 'by_status', 'none', '', 'abandoned in_doubt effects'),
    (500, 'by_status', 'none', 'recovers', 'abandoned in_doubt effects'), (503, 'by_status', 'none', 'recovers', 'abandoned held effects'),
    (504, 'by_status', 'none', 'recovers', 'abandoned held effects'), (408, 'by_status', 'none', 'recovers', 'abandoned held effects'),
    (408, 'by_status', 'none', 'recovers, store 408', 'completed completed'), (503, 'by_status', 'ended', 'recovers', 'abandoned held'),
    (503, 'unknown', 'none', 'recovers', 'abandoned in_doubt effects'), (503, 'no_effect', 'none', 'recovers', 'released absent'),
    (200, 'unknown', 'none', '', 'abandoned in_doubt effects'), (502, 'unknown', 'ended', '', 'abandoned in_doubt effects'),
    (200, 'no_effect', 'none', '', 'released absent'), (200, 'no_effect', 'none', 'recovered', 'abandoned in_doubt'),
    (200, 'no_effect', 'ended', 'recovered', 'released absent'), (200, 'no_effect', 'ended', 'recovered, recovers', 'abandoned in_doubt'),
    (500, 'success', 'open', '', 'completed completed'), (429, 'failure', 'none', '', 'completed completed'),
    (201, 'by_status', 'open', '', 'completed completed'), (200, 'failure', 'open', '', 'failed held'),
    (200, 'unknown', 'open', '', 'failed held'), (200, 'no_effect', 'open', '', 'failed held'),
    (200, 'failure', 'ended', '', 'completed completed'), (200, 'success', 'ended', '', 'failed absent'),
    (500, 'by_status', 'ended', '', 'released absent'),
    (500, 'by_status', 'ended', 'committed', 'abandoned in_doubt effects'), (201, 'by_status', 'ended', 'committed', 'failed in_doubt effects'),
    (200, 'no_effect', 'ended', 'committed', 'abandoned in_doubt effects'), (429, 'by_status', 'none', 'committed', 'abandoned in_doubt effects'),
    (201, 'by_status', 'open', 'committed', 'completed completed effects'), (402, 'by_status', 'ended', 'committed', 'completed completed effects')
  ) AS c (status, result, tx, options, expected);

SELECT fence AS stale FROM claim() \gset
SELECT elapse('2 minutes');
SELECT open_key('key', 'transactional') \g /dev/null
SELECT is(close_key('key', :stale, 201, 'success', 'open'), 'conflict held', 'a stale transaction must not commit');
SELECT is(close_key('key', :stale, 500, 'by_status', 'ended'), 'released held', 'a stale failure changes nothing');
SELECT is(close_key('key', :stale, 500, 'unknown', 'ended'), 'abandoned held', 'a stale unknown result changes nothing');
SELECT is(close_key('key', fence(), 201, 'by_status', 'open'), 'completed completed', 'the new holder completes');
SELECT ok(expires_at - completed_at = interval '1 day', 'the TTL starts again') FROM guard.idempotency_keys WHERE key = 'key';
SELECT is(close_key('key', fence(), 201, 'by_status', 'ended'), 'completed completed', 'a commit that seemed lost');
SELECT results_eq(format($$SELECT * FROM guard.close_request('scope', 'key', %L, false, 'POST /v1/charges', sha256('body'), 200, '{}', 'late')$$, :stale),
    $$VALUES ('replay', 201, '{"a": "b"}', 'done'::bytea)$$, 'the stale holder gets the stored response');
SELECT guard.close_request('scope', 'large', (claim('large')).fence::text, false, 'POST /v1/charges', sha256('body'), 200, '{}', NULL) \g /dev/null
SELECT is((claim('large')).response_status, 409, 'a response that was too large');
SELECT throws_ok($$SELECT close_key('key', 1, 201, 'fine', 'none')$$, 'IK018', NULL, 'an invalid result');
SELECT throws_ok($$SELECT close_key('key', 1, 201, 'success', 'closed')$$, 'IK016', NULL, 'an invalid transaction state');
SELECT * FROM finish();
ROLLBACK;
