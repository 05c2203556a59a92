-- This file runs again with every guard-only install, so it locks a table only if there is something to change.
-- Citus needs each ALTER TABLE as a statement of its own.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute AS a
                    WHERE a.attrelid = 'guard.idempotency_keys'::pg_catalog.regclass AND a.attname = 'app_schema') THEN
        EXECUTE 'ALTER TABLE guard.idempotency_keys ADD COLUMN app_schema text';
        EXECUTE 'ALTER TABLE guard.operator_log DROP CONSTRAINT action_is_known';
        EXECUTE 'ALTER TABLE guard.operator_log ADD CONSTRAINT action_is_known CHECK (action IN (''release'', ''resolve'', ''forget''))';
    END IF;
END;
$do$;

COMMENT ON COLUMN guard.idempotency_keys.app_schema IS
    'The current_schema() of the application''s connection, if the claim named one. The key is refused under any other schema.';
COMMENT ON COLUMN guard.operator_log.action IS
    'release: freed for a new attempt; resolve: ended with a response; forget: deleted together with its response.';
