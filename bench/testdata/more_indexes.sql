-- Every result is still right, but each write costs more.
CREATE INDEX ON guard.idempotency_keys (request_hash, completed_at);
CREATE INDEX ON guard.idempotency_keys (request_path, md5(key));
CREATE INDEX ON guard.idempotency_keys (fence, sha256(request_hash));
CREATE INDEX ON guard.idempotency_keys (locked_at, md5(scope));
