-- guard.begin_request
BEGIN;
SELECT plan(10);
SELECT * FROM guard.begin_request('scope', 'key', 'POST /', sha256('a')) \gset
SELECT is(:'downstream_key'::text, '424f70cc-9d25-8e8c-825a-d63af0cc1b25', 'the downstream key never changes');
SELECT isnt(downstream_key, :'downstream_key', 'it depends on the scope') FROM guard.begin_request('scop', 'ekey', 'POST /', sha256('a'));
SELECT is(outcome, 'mismatch', 'another body') FROM guard.begin_request('scope', 'key', 'POST /', sha256('b'));
SELECT is(outcome, 'conflict', 'the previous hash matches') FROM guard.begin_request('scope', 'key', 'POST /', sha256('b'), sha256('a'));
SELECT elapse('2 minutes');
SELECT is(outcome, 'in_doubt', 'after the lease') FROM guard.begin_request('scope', 'key', 'POST /', sha256('a'));
SELECT ok(guard.hold('scope', 'key', :fence), 'the stalled holder keeps its fence');
SELECT ok(recovered AND downstream_key = :'downstream_key', 'a handler that recovers takes over')
  FROM guard.begin_request('scope', 'key', 'POST /', sha256('a'), p_recovers => true);
SELECT ok(NOT guard.hold('scope', 'key', :fence), 'and fences the stalled holder');
SELECT elapse('2 days');
SELECT is(outcome, 'in_doubt', 'doubt outlasts the TTL') FROM guard.begin_request('scope', 'key', 'POST /', sha256('b'));
SELECT ok(NOT guard.hold('scope', 'key', :fence + 1), 'where the old holder cannot complete a different request');
SELECT * FROM finish();
ROLLBACK;
