-- This file runs again with every guard-only install, so it locks the table only if there is something to change.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute AS a
                    WHERE a.attrelid = 'guard.operator_log'::pg_catalog.regclass AND a.attname = 'downstream_key') THEN
        EXECUTE 'ALTER TABLE guard.operator_log ADD COLUMN downstream_key text';
    END IF;
END;
$do$;

COMMENT ON COLUMN guard.operator_log.downstream_key IS
    'That request''s downstream key, kept in place of its query and hash. If null, it is derived from request_hash.';
