-- guard.operator_forget
BEGIN;
SELECT plan(14);

CREATE FUNCTION forget(p_key text, p_whole_scope boolean DEFAULT false) RETURNS text LANGUAGE sql AS $$
    SELECT f.forgotten || ' ' || f.unfinished FROM guard.operator_forget('scope', p_key, ' ann ', 'a secret', p_whole_scope) AS f;
$$;

SELECT is(forget('key'), '0 0', 'no such key');
SELECT claim() \g /dev/null
SELECT is(forget('key'), '0 1', 'a running key stays');
SELECT elapse('2 minutes');
SELECT is(forget('key'), '0 1', 'a key in doubt stays');
SELECT complete(t.fence) FROM guard.operator_take('scope', 'key', 'resolve', 'bob', 'it was paid') AS t \g /dev/null
SELECT complete((claim('second')).fence, p_key => 'second'), guard.once('other scope', 'key') \g /dev/null
SELECT is(forget('key'), '1 0', 'a completed key goes, also one that an operator resolved');
SELECT results_eq(
    $$SELECT h.action, h.actor, h.reason FROM guard.operator_history('scope', 'key') AS h$$,
    $$VALUES ('resolve', 'bob', 'it was paid'), ('forget', 'ann', 'a secret')$$,
    'and is logged');
SELECT is(words(claim()), 'claimed fence', 'its retry runs again');
SELECT is(key_state('second'), 'completed', 'other keys stay');

SELECT is(forget(NULL, true), '1 1', 'a whole scope');
SELECT is(count(*), 1::bigint, 'logs each key') FROM guard.operator_history('scope', 'second');
SELECT ok(NOT guard.once('other scope', 'key'), 'and leaves other scopes');

SELECT throws_ok($$SELECT forget(NULL)$$, 'IK002', NULL, 'a null key does not mean every key');
SELECT throws_ok($$SELECT forget('key', true)$$, 'IK014', NULL, 'a key and the whole scope');
SELECT throws_ok($$SELECT guard.operator_forget('scope', 'key', 'ann', ' ')$$, 'IK014', NULL, 'no reason');
SELECT ok(NOT has_function_privilege('payonce_app', 'guard.operator_forget(text, text, text, text, boolean)', 'EXECUTE'), 'only for the owner');

SELECT * FROM finish();
ROLLBACK;
