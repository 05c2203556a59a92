-- A recovery window records whether commits were really lost.
ALTER TABLE payments.recoveries ADD COLUMN verdict text;
COMMENT ON COLUMN payments.recoveries.verdict IS
    'harmless: an operator has declared that nothing was lost. missed_commit, adopted, took_over: why that cannot be declared. Null: unknown.';
ALTER TYPE payments.recovery ADD ATTRIBUTE verdict text;
COMMENT ON COLUMN payments.recovery.verdict IS 'As in payments.recoveries.';
-- Its result gets the same column.
DROP FUNCTION IF EXISTS payments.recovery_status();

-- Only servers of schema 12 use this attribute and this signature. Without them, such a server can neither start nor resend an attempt.
-- The attribute is renamed and not dropped, because a call that waits for this migration still builds a result of that width.
ALTER TYPE payments.movement_result RENAME ATTRIBUTE quiet TO unused;
COMMENT ON COLUMN payments.movement_result.unused IS 'Nothing reads it.';
DROP FUNCTION IF EXISTS payments.claim_due_movement(text, text, text, interval, interval, interval, jsonb),
                        payments.claim_due_movement(text, text, text, interval, interval, interval);
COMMENT ON COLUMN payments.servers.server_id IS 'Random for each process.';
COMMENT ON COLUMN payments.servers.can_prove IS 'False if its commits are not durable.';
