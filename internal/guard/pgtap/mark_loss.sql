-- guard.mark_loss
BEGIN;
SELECT plan(2);
SELECT guard.mark_loss('2020-01-01');
SELECT is(guard.detect_loss(), '2020-01-01', 'opens a window');
SELECT guard.mark_loss(NULL);
SELECT is(guard.detect_loss(), NULL, 'ends it');
SELECT * FROM finish();
ROLLBACK;
