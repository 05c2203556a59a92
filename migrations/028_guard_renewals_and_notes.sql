-- This file runs again with every guard-only install, so it locks a table only if there is something to change.
-- The new columns are nullable and have no default, so PostgreSQL does not rewrite the table.
-- Citus needs each ALTER TABLE as a statement of its own.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute AS a
                    WHERE a.attrelid = 'guard.idempotency_keys'::pg_catalog.regclass AND a.attname = 'note') THEN
        EXECUTE 'ALTER TABLE guard.idempotency_keys ADD COLUMN abandoned_fence bigint, ADD COLUMN note jsonb, '
                'ADD COLUMN deadline timestamptz, ADD COLUMN due_at timestamptz, ADD COLUMN lookups int, '
                'ADD COLUMN verdict text';
        EXECUTE 'ALTER TABLE guard.operator_log DROP CONSTRAINT action_is_known';
        EXECUTE 'ALTER TABLE guard.operator_log ADD CONSTRAINT action_is_known '
                'CHECK (action IN (''release'', ''resolve'', ''forget'', ''erase_note''))';
    END IF;
    IF pg_catalog.to_regclass('guard.renewals') IS NULL THEN
        CREATE TABLE guard.renewals (
            scope       text        COLLATE "C" NOT NULL,
            key         text        COLLATE "C" NOT NULL,
            fence       bigint      NOT NULL,
            lease_until timestamptz NOT NULL,
            CONSTRAINT renewals_pkey PRIMARY KEY (scope, key, fence)
        );
        CREATE INDEX renewals_expiry ON guard.renewals (lease_until);
    END IF;
    IF pg_catalog.to_regclass('guard.dropped_doubts') IS NULL THEN
        CREATE TABLE guard.dropped_doubts (
            scope            text        COLLATE "C" NOT NULL,
            key              text        COLLATE "C" NOT NULL,
            fence            bigint      NOT NULL,
            reason           text        NOT NULL,
            request_path     text        NOT NULL,
            request_hash     bytea       NOT NULL,
            first_attempt_at timestamptz NOT NULL,
            dropped_at       timestamptz NOT NULL,
            CONSTRAINT dropped_doubts_pkey PRIMARY KEY (scope, key, fence)
        );
        CREATE INDEX dropped_doubts_expiry ON guard.dropped_doubts (dropped_at);
    END IF;
    -- With OUT parameters instead of a type, PostgreSQL would describe the result anew for every claim.
    IF pg_catalog.to_regtype('guard.opened_request') IS NULL THEN
        CREATE TYPE guard.opened_request AS (
            outcome          text,
            status           int,
            headers          text,
            body             bytea,
            fence            text,
            recovered        boolean,
            downstream_key   text,
            check_first      boolean,
            first_attempt_at double precision,
            in_doubt         boolean
        );
    END IF;
END;
$do$;

COMMENT ON COLUMN guard.idempotency_keys.abandoned_fence IS
    'The fencing token of the last attempt that ended its own lease. Its renewals no longer count.';
COMMENT ON COLUMN guard.idempotency_keys.note IS
    'What the key is for, as a JSON object. While it is set, the key awaits reconciling and does not expire.';
COMMENT ON COLUMN guard.idempotency_keys.deadline IS
    'With a note: ten leases after the newest claim, when no attempt should be running any more.';
COMMENT ON COLUMN guard.idempotency_keys.due_at IS 'With a note: from when next_doubt hands the key out.';
COMMENT ON COLUMN guard.idempotency_keys.lookups IS
    'With a note: how often the key was handed out since the last claim or verdict; null for never.';
COMMENT ON COLUMN guard.idempotency_keys.verdict IS 'The last accepted verdict: paid, unpaid or closed; otherwise null.';
COMMENT ON COLUMN guard.operator_log.action IS
    'release: freed for a new attempt; resolve: ended with a response; forget: deleted together with its response; '
    'erase_note: its note was deleted.';

COMMENT ON TABLE guard.renewals IS
    'Leases that were renewed without changing the key''s row, which the handler''s transaction will update.';
COMMENT ON COLUMN guard.renewals.scope IS 'Who owns the key.';
COMMENT ON COLUMN guard.renewals.key IS 'The idempotency key.';
COMMENT ON COLUMN guard.renewals.fence IS 'The attempt''s fencing token. The renewal counts only while the key has it.';
COMMENT ON COLUMN guard.renewals.lease_until IS 'Until when the attempt holds the key.';

COMMENT ON TABLE guard.dropped_doubts IS
    'Attempts whose result nobody learned, and whose key no longer shows that. The purge keeps them for 90 days.';
COMMENT ON COLUMN guard.dropped_doubts.scope IS 'Who owns the key.';
COMMENT ON COLUMN guard.dropped_doubts.key IS 'The idempotency key.';
COMMENT ON COLUMN guard.dropped_doubts.fence IS 'The key''s fencing token at that time.';
COMMENT ON COLUMN guard.dropped_doubts.reason IS
    'purged: the key was deleted; overwritten: another request reused it; covered: a retry failed and ended it.';
COMMENT ON COLUMN guard.dropped_doubts.request_path IS 'Method and path of the request.';
COMMENT ON COLUMN guard.dropped_doubts.request_hash IS 'The request''s hash, from which its downstream key is derived.';
COMMENT ON COLUMN guard.dropped_doubts.first_attempt_at IS 'When the request first claimed the key.';
COMMENT ON COLUMN guard.dropped_doubts.dropped_at IS 'When the key stopped showing the doubt.';

COMMENT ON TYPE guard.opened_request IS 'The result of open_request_with_note.';
COMMENT ON COLUMN guard.opened_request.outcome IS 'claimed, replay, conflict, mismatch, in_doubt or other_schema.';
COMMENT ON COLUMN guard.opened_request.status IS 'The stored HTTP status of a replay; otherwise 0.';
COMMENT ON COLUMN guard.opened_request.headers IS 'The stored headers of a replay, as a JSON object.';
COMMENT ON COLUMN guard.opened_request.body IS 'The stored body of a replay; otherwise null.';
COMMENT ON COLUMN guard.opened_request.fence IS 'The fencing token of a claim; otherwise 0.';
COMMENT ON COLUMN guard.opened_request.recovered IS 'True if an earlier attempt did not finish.';
COMMENT ON COLUMN guard.opened_request.downstream_key IS 'A UUID that every attempt at this request shares, or empty.';
COMMENT ON COLUMN guard.opened_request.check_first IS 'True if the work may already be done.';
COMMENT ON COLUMN guard.opened_request.first_attempt_at IS 'In seconds since 1970; 0 unless claimed or in doubt.';
COMMENT ON COLUMN guard.opened_request.in_doubt IS 'True if the request was refused and its key is in doubt.';
