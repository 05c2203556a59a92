-- guard.detect_loss
BEGIN;
SELECT plan(4);
SELECT is(guard.detect_loss(), NULL, 'a new install has lost nothing');
DELETE FROM guard.continuity;
SAVEPOINT nested;
SELECT guard.detect_loss() AS first \gset
RELEASE nested;
SELECT ok(:'first' >= now(), 'a missing row is a loss');
SELECT is(guard.detect_loss(), :'first', 'it is recorded once, also under a savepoint');
UPDATE guard.continuity SET stamp = stamp;
SELECT ok(guard.detect_loss() > :'first', 'a row that another transaction wrote is a new loss');
SELECT * FROM finish();
ROLLBACK;
