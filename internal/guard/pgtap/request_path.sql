-- guard.request_path
BEGIN;
SELECT plan(2);
SELECT is(guard.request_path(repeat('é', 2048)), repeat('é', 2048), 'a target that fits is unchanged');
SELECT is(guard.request_path(repeat('é\x', 683)), 'sha256:' || encode(sha256(convert_to(repeat('é\x', 683), 'UTF8')), 'hex'),
          'a longer one is hashed');
SELECT * FROM finish();
ROLLBACK;
