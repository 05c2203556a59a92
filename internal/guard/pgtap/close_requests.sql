-- guard.close_requests
BEGIN;
SELECT plan(4);
SELECT claim(k) FROM unnest('{a,twice,stale,status,headers,body}'::text[]) AS k \g /dev/null
SELECT array_agg(c.member) AS members
  FROM guard.close_requests(
           array_fill('scope'::text, '{8}'), '{a,stale,status,headers,body,missing,twice,twice}',
           ARRAY[fence('a'), 1, fence('status'), fence('headers'), fence('body'), 1, fence('twice'), fence('twice')]::text[],
           '{201,201,99,201,201,201,201,202}', ARRAY['{"a": "b"}', '{}', '{}', '[]', '{}', '{}', '{}', '{}'], '{done,x,x,x,NULL,x,x,x}') AS c \gset
SELECT is(:'members'::int[], '{1,7}', 'only the valid results of lease holders are stored, once');
SELECT is(words(claim('a')), 'replay 201 {"a": "b"} done', 'the response is replayed');
SELECT is(expires_at - completed_at, interval '1 day', 'the TTL starts again') FROM guard.idempotency_keys WHERE key = 'a';
SELECT is(count(*), 4::bigint, 'the other keys are still open') FROM guard.idempotency_keys WHERE completed_at IS NULL;
SELECT * FROM finish();
ROLLBACK;
