-- Runs before the guard's tables are altered. Claims queue behind an ALTER TABLE that waits for its lock, and they fail
-- after 250 ms. So the install gives up sooner, and tries again later.
DO $do$
BEGIN
    -- This lock blocks no claim. Autovacuum gives it up only to a session that has waited for deadlock_timeout.
    IF pg_catalog.to_regclass('guard.idempotency_keys') IS NOT NULL THEN
        SET LOCAL lock_timeout = '3s';
        EXECUTE 'LOCK TABLE guard.idempotency_keys IN SHARE UPDATE EXCLUSIVE MODE';
        SET LOCAL lock_timeout = '50ms';
    END IF;
END;
$do$;
