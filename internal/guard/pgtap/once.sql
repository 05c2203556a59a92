-- guard.once
BEGIN;
SELECT plan(10);
SAVEPOINT work;
SELECT guard.once('scope', 'event') \g /dev/null
ROLLBACK TO work;
SELECT ok(guard.once('scope', 'event'), 'a rollback forgets the key');
SELECT ok(NOT guard.once('scope', 'event'), 'a duplicate');
SELECT ok(guard.once('other', 'event'), 'another scope');
SELECT elapse('29 days');
SELECT ok(NOT guard.once('scope', 'event'), 'within the TTL');
SELECT elapse('2 days');
SELECT ok(guard.once('scope', 'event'), 'past the TTL');
SELECT claim() \g /dev/null
SELECT throws_ok(format('SELECT guard.once(%s)', arguments), code, NULL, arguments)
  FROM (VALUES ($$NULL, 'k'$$, 'IK001'), ($$'s', ''$$, 'IK002'), ($$'s', 'k', '0'$$, 'IK006'), ($$'s', 'k', NULL$$, 'IK006'),
               ($$'scope', 'key'$$, 'IK015')) AS bad (arguments, code);
SELECT * FROM finish();
ROLLBACK;
