-- guard.require_version
BEGIN;
SELECT plan(2);
SELECT ok(guard.require_version(guard.version()), 'the installed version');
SELECT throws_ok($$SELECT guard.require_version(guard.version() + 1)$$, '42883', NULL, 'a later version');
SELECT * FROM finish();
ROLLBACK;
