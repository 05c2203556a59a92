-- Detects lost commits. A promotion, physical restore or crash empties an unlogged
-- table, and restoring a dump changes a row's xmin.
-- This file runs again with every guard-only install, which must not hide a loss:
-- the row is only inserted together with the table.
DO $do$
BEGIN
    IF pg_catalog.to_regclass('guard.continuity') IS NULL THEN
        CREATE UNLOGGED TABLE guard.continuity (
            only_row         boolean PRIMARY KEY CHECK (only_row),
            stamp            xid NOT NULL,
            loss_detected_at timestamptz
        );
        INSERT INTO guard.continuity VALUES (true, '0', NULL);
        UPDATE guard.continuity AS c SET stamp = c.xmin;
    END IF;
END;
$do$;

COMMENT ON TABLE guard.continuity IS 'One row. If it is missing or its stamp is not its xmin, commits may have been lost.';
COMMENT ON COLUMN guard.continuity.only_row IS 'Always true.';
COMMENT ON COLUMN guard.continuity.stamp IS 'The row''s own xmin.';
COMMENT ON COLUMN guard.continuity.loss_detected_at IS 'When the latest possible loss was detected; null if there is none to recover from.';
