-- guard.cancel_request
BEGIN;
SELECT plan(11);
CREATE FUNCTION cancel(p_key text, p_token text DEFAULT 'token') RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    v_ok boolean := guard.cancel_request('scope', p_key, decode(md5(p_token), 'hex'));
BEGIN
    RETURN v_ok || ' ' || key_state(p_key);
END;
$$;

SELECT open_key(k) FROM unnest('{new,completed,expired,taken,claimed,operator,old}'::text[]) AS k \g /dev/null
SELECT complete(fence(k), p_key => k) FROM unnest('{completed,expired}'::text[]) AS k \g /dev/null
SELECT is(cancel('new', 'another'), 'false held', 'another token');
SELECT is(cancel('new'), 'true absent', 'a new claim is released');
SELECT is(cancel('new'), 'false absent', 'a second call');
SELECT is(cancel('completed'), 'false completed', 'a response stays');
SELECT elapse('2 minutes');
SELECT open_key('taken', 'recovers', 'second'), claim('claimed'), guard.operator_take('scope', 'operator', 'resolve', 'Ann', 'checked') \g /dev/null
SELECT is(cancel('taken'), 'false held', 'open_request replaces the token');
SELECT is(cancel('claimed'), 'false held', 'claim clears it');
SELECT is(cancel('operator'), 'false held', 'operator_take clears it');
SELECT is(cancel('taken', 'second'), 'true in_doubt', 'a cancelled takeover leaves the doubt');
SELECT elapse('2 days');
SELECT open_key('old', 'recovers', 'second'), open_key('expired', '', 'second') \g /dev/null
SELECT is(cancel('old', 'second'), 'false held', 'doubt that outlasted the TTL is not deleted');
SELECT is(cancel('expired', 'second'), 'true absent', 'a claim of an expired key is released');
SELECT throws_ok($$SELECT guard.cancel_request('scope', 'key', NULL)$$, 'IK017', NULL, 'no token');
SELECT * FROM finish();
ROLLBACK;
