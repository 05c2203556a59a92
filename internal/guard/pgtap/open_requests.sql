-- guard.open_requests
BEGIN;
SELECT plan(7);

CREATE FUNCTION open_keys(p_keys text[], p_recovers boolean DEFAULT false) RETURNS text LANGUAGE sql AS $$
    SELECT string_agg(concat_ws(' ', o.member, o.outcome, nullif(o.status, 0), encode(o.body, 'escape'),
                                CASE WHEN o.check_first THEN 'check' END), ', ' ORDER BY o.member)
      FROM (VALUES (ARRAY[cardinality(p_keys)])) AS v (n),
           guard.open_requests(array_fill('scope'::text, n), p_keys, array_fill('POST /v1/charges'::text, n), array_fill(sha256('body'), n),
                               array_fill(decode(md5('token'), 'hex'), n), array_fill(p_recovers, n),
                               array_fill(60::float8, n), array_fill(86400::float8, n)) AS o;
$$;

SELECT is(open_keys('{b,a}'), '1 claimed, 2 claimed', 'new keys');
SELECT open_key('single') \g /dev/null
SELECT is(count(DISTINCT (request_path, request_hash, claim_token, has_effects, lease_until - locked_at, expires_at - locked_at, created_at - locked_at)),
          1::bigint, 'get the row that open_request writes') FROM guard.idempotency_keys;
SELECT complete(fence('a'), p_key => 'a') \g /dev/null
SELECT elapse('2 minutes');
SELECT claim('held'), claim('other', 'another body') \g /dev/null
SELECT is(open_keys(ARRAY['a', 'new', 'b', 'held', 'other', 'new', '', NULL, repeat('k', 256)]),
          '1 replay 201 done, 2 claimed, 4 conflict, 5 mismatch, 6 conflict', 'a takeover and invalid keys are left out');
SELECT elapse('2 days');
SELECT is(open_keys('{a}'), NULL, 'so is an expired key');
SELECT guard.mark_loss(clock_timestamp()) \g /dev/null
SELECT is(open_keys('{c}', true) || '; ' || open_keys('{c,d}', true) || '; ' || open_keys('{e}'),
          '1 claimed check; 1 conflict, 2 claimed check; 1 claimed', 'after a loss, a route that recovers checks new keys');
SELECT is_empty($$SELECT * FROM guard.open_requests('{s}', '{x,y}', '{/}', ARRAY[sha256('')], '{NULL}', '{f}', '{1}', '{1}')$$, 'arrays of unequal length');
SELECT is_empty($$SELECT * FROM guard.open_requests('{}', '{}', '{}', '{}', '{}', '{}', '{}', '{}')$$, 'an empty batch');
SELECT * FROM finish();
ROLLBACK;
