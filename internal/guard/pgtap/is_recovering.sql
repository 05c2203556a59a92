-- guard.is_recovering
BEGIN;
SELECT plan(3);
SELECT ok(NOT guard.is_recovering(), 'without a loss');
SELECT guard.mark_loss(now() - interval '2 days');
SELECT ok(NOT guard.is_recovering(), 'every lost key would have expired');
SELECT ok(guard.is_recovering('3 days'), 'not with a longer TTL');
SELECT * FROM finish();
ROLLBACK;
