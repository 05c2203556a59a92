-- guard.finish_request
BEGIN;
SELECT plan(28);

-- Returns the outcome and the state of the key afterwards.
CREATE FUNCTION respond(p_key text, p_fence bigint, p_status int, p_transaction text DEFAULT 'none', p_flag text DEFAULT '')
RETURNS text LANGUAGE sql AS $$
    SELECT f.outcome || ' ' || coalesce((SELECT i.state FROM guard.inspect('scope', p_key) AS i), 'absent')
      FROM guard.finish_request('scope', p_key, p_fence, p_flag = 'recovered', 'POST /v1/charges', sha256('body'), p_status, '{}',
                                'done', p_flag = 'no effect', p_transaction, p_flag = 'recovers', p_flag = 'store 408') AS f;
$$;

SELECT is(respond(c::text, (claim(c::text)).fence, status, tx, flag), expected, c::text)
  FROM (VALUES
    (201, 'none', '', 'completed completed'), (403, 'none', '', 'completed completed'),
    (307, 'none', '', 'released absent'), (503, 'none', 'no effect', 'released absent'),
    (429, 'none', 'recovered', 'abandoned in_doubt'), (500, 'none', '', 'abandoned in_doubt'),
    (408, 'none', '', 'abandoned in_doubt'), (408, 'none', 'store 408', 'completed completed'),
    (201, 'open', '', 'completed completed'), (402, 'open', '', 'failed held'), (201, 'open', 'no effect', 'failed held'),
    (201, 'ended', '', 'failed absent'), (402, 'ended', '', 'completed completed'),
    (500, 'ended', 'recovered', 'released absent'), (500, 'ended', 'recovers', 'abandoned in_doubt'),
    (503, 'none', 'recovers', 'abandoned in_doubt'), (503, 'ended', 'recovers', 'abandoned in_doubt'), (503, 'ended', '', 'released absent')
  ) AS c (status, tx, flag, expected);

SELECT fence AS stale FROM claim() \gset
SELECT elapse('2 minutes');
SELECT claim() \g /dev/null
SELECT is(respond('key', :stale, 201), 'conflict held', 'a late result yields to a running attempt');
SELECT elapse('2 minutes');
SELECT is(respond('key', :stale, 201, 'open'), 'conflict in_doubt', 'a stale transaction must not commit');
SELECT is(respond('key', :stale, 201, 'ended'), 'conflict in_doubt', 'nor is its response stored later');
SELECT is(respond('key', :stale, 201), 'completed completed', 'a late result ends the doubt');
SELECT is(respond('key', :stale, 201, 'open'), 'replay completed', 'a stale transaction gets the stored response');
SELECT is(respond('key', :stale, 500), 'replay completed', 'so does a stale failure');
SELECT is(respond('key', fence(), 201, 'ended'), 'completed completed', 'a commit that seemed lost');
SELECT is(respond('released', 1, 201), 'completed completed', 'a late result for a key that was released');
SELECT complete((claim('reused', 'another body')).fence, p_key => 'reused') \g /dev/null
SELECT is(respond('reused', 1, 201), 'conflict completed', 'never the response to a different request');
SELECT throws_ok($$SELECT respond('key', 1, 201, 'closed')$$, 'IK016', NULL, 'an unknown transaction state');
SELECT * FROM finish();
ROLLBACK;
