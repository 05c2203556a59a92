-- Nullable columns without a default, so PostgreSQL does not rewrite the table.
-- This file runs again with every guard-only install. ADD COLUMN IF NOT EXISTS would
-- lock the table each time, and Citus needs the ALTER TABLE as a statement of its own.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute AS a
                    WHERE a.attrelid = 'guard.idempotency_keys'::pg_catalog.regclass AND a.attname = 'claim_token') THEN
        EXECUTE 'ALTER TABLE guard.idempotency_keys ADD COLUMN claim_token bytea, ADD COLUMN has_effects boolean';
    END IF;
END;
$do$;

COMMENT ON COLUMN guard.idempotency_keys.claim_token IS
    'The 16 random bytes that the newest claim passed to open_request, by which cancel_request finds it; otherwise null.';
COMMENT ON COLUMN guard.idempotency_keys.has_effects IS
    'True if an attempt committed rows, or may have done work that no rollback undoes; otherwise null. A takeover keeps it.';
