-- guard.record_commit, guard.hold_request and guard.extend_request
BEGIN;
SELECT plan(11);
SELECT fence FROM claim() \gset
SELECT ok(NOT ok, 'another fencing token cannot commit') FROM guard.record_commit('scope', 'key', '1');
SELECT ok(NOT ok, 'or hold') FROM guard.hold_request('scope', 'key', '1');
SELECT ok(NOT ok, 'or extend') FROM guard.extend_request('scope', 'key', '1', 60);
SELECT ok(NOT ok, 'a missing key') FROM guard.record_commit('scope', 'missing', :'fence');
SELECT is(key_state() || ', ' || key_state('missing'), 'held, absent', 'nothing has changed');
SELECT elapse('2 minutes');
SELECT ok(ok, 'the holder commits after its lease if nobody took over') FROM guard.record_commit('scope', 'key', :'fence');
SELECT ok(ok, 'and commits again') FROM guard.record_commit('scope', 'key', :'fence');
SELECT ok(ok, 'and extends') FROM guard.extend_request('scope', 'key', :'fence', 30.5);
SELECT is(key_state(), 'held effects', 'the key is marked');
SELECT complete(:fence) \g /dev/null
SELECT ok(NOT ok, 'a completed key') FROM guard.record_commit('scope', 'key', :'fence');
SELECT throws_ok($$SELECT guard.record_commit('scope', 'key', NULL)$$, 'IK007', NULL, 'no fencing token');
SELECT * FROM finish();
ROLLBACK;
