-- Inserts completed keys in bulk, as a table in production would hold them. The keys are random UUIDs, so that the
-- index is as scattered as with real clients, and each has its own timestamp.
-- $1 is the number of rows. The oldest $4 rows have expired. The oldest $5 rows get the response headers $2 and the
-- body $3; the others get an empty response. $6 is the scope.
INSERT INTO guard.idempotency_keys (
    scope, key, request_path, request_hash, fence, response_status, response_headers, response_body,
    locked_at, lease_until, completed_at, created_at, expires_at)
SELECT $6::text, gen_random_uuid()::text, 'POST /v1/charges', sha256('bench'),
       (SELECT (extract(epoch FROM now()) * 1000000)::bigint) + i, 201,
       CASE WHEN i <= $5::bigint THEN $2::jsonb ELSE '{}' END, CASE WHEN i <= $5::bigint THEN $3::bytea ELSE '' END,
       now(), now() + interval '1 minute', now(), now() - ($1 - i) * interval '8 ms',
       now() + CASE WHEN i <= $4::bigint THEN interval '-1 hour' ELSE interval '24 hours' END + i * interval '1 microsecond'
  FROM (SELECT generate_series(1, $1::bigint)) AS numbers (i)
