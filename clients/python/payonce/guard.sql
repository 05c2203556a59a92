-- payonce: the guard alone, version 20.
--
-- Idempotency keys in PostgreSQL 15 or newer: claim a key before the work,
-- store the response with it, replay that response to every retry. Nothing
-- else of payonce is needed, and no extension.
--
-- Install:   psql -v ON_ERROR_STOP=1 -f this_file mydb
-- Use:       SELECT guard.grant_access('my_service');  then guard.start, guard.finish
-- Check:     SELECT * FROM guard.check_installation('my_service');
-- Manual:    \x  and then  \df+ guard.*
--
-- What it creates, all in the schema guard:
--
-- Tables:     continuity, dropped_doubts, idempotency_keys, operator_log, renewals, upgrades
--             Only the owner can read or write them.
-- Routines:   All run with the owner's rights (SECURITY DEFINER) and a fixed search_path,
--             except the procedures start and purge. PUBLIC can call none.
-- Roles:      payonce_app, which cannot log in. It is not created if you name your own.
-- Grants:     That role gets USAGE on the schema (see below) and its types, and EXECUTE on
--             abandon, cancel_request, check_installation, claim, close_request,
--             close_requests, complete, complete_request, count_doubts, detect_loss,
--             enter_request, extend, extend_request, finish, hold, hold_request, inspect,
--             is_distributed, is_held, is_recovering, once, open_request,
--             open_request_with_note, open_requests, purge, purge_batch, purge_expired,
--             purge_job, record_claim, record_commit, reference, release, renew,
--             renew_request, require_version, resolve_key, start,
--             start_in_transaction, stats, store_request, table_pages, version
-- Audit log:  log_statement = ddl logs nothing of this file, which is one DO statement.
--             Run it with log_statement = all to log it.
--
-- Which pair of functions to use:
--
-- | to guard                                                | begin with             | end with       |
-- | ------------------------------------------------------- | ---------------------- | -------------- |
-- | a request, from any language (begin here)               | start                  | finish         |
-- | an HTTP request or a job, as payonce's packages do      | open_request_with_note | close_request  |
-- | many such requests in one statement                     | open_requests          | close_requests |
-- | any work, by your own rules for failures and recovery   | claim                  | complete       |
-- | writes to this database that have no response to replay | once                   | your COMMIT    |
-- | a request whose claim cannot commit before its work     | enter_request          | store_request  |
--
-- Run this file as the role that will own the 'guard' schema. That role needs CREATE
-- on the database, or must already own an empty schema of that name. If the schema
-- exists, everything is created as its owner. Another role with access can run the
-- file once the owner has: it then changes nothing.
--
-- The file creates the role payonce_app if it may. That role spans the cluster, so it
-- gets USAGE on the schema only if PUBLIC may not connect to this database. To grant
-- your own role access instead, first SET payonce.role = 'my_service'. Upgrades keep it.
--
-- The file runs in one transaction and is safe to run again. It upgrades an older
-- guard in place while requests continue, and keeps every key and grant. If a newer
-- version is installed, it changes nothing.
--
-- Uninstall: SELECT guard.unschedule_purge();  -- where pg_cron runs the purge
--            DROP SCHEMA guard CASCADE;        -- with every key and response
--            DROP ROLE payonce_app;            -- when no other database uses it

DO $payonce$
DECLARE
    c_role     CONSTANT text := pg_catalog.current_setting('payonce.role', true);
    c_deadline CONSTANT timestamptz := pg_catalog.clock_timestamp()
        + coalesce(nullif(pg_catalog.current_setting('lock_timeout'), '0'), '1min')::interval;
    -- These settings are restored at the end, so that a surrounding transaction is unaffected.
    c_settings CONSTANT jsonb := (
        SELECT pg_catalog.jsonb_object_agg(s.name, pg_catalog.current_setting(s.name, true))
          FROM pg_catalog.unnest(ARRAY[
                   'role', 'client_min_messages', 'standard_conforming_strings', 'check_function_bodies',
                   'lock_timeout', 'citus.enable_ddl_propagation', 'citus.enable_unsafe_triggers']) AS s (name));
    v_detail   text;
    v_hint     text;
BEGIN
    LOOP
        BEGIN
            PERFORM pg_catalog.set_config('client_min_messages', 'warning', true),
                    pg_catalog.set_config('standard_conforming_strings', 'on', true),
                    pg_catalog.set_config('payonce.grantee', coalesce(c_role, ''), true);
            EXECUTE $install$
-- Runs before the tables and functions are created, in the same transaction. It refuses to install into a schema that
-- is not payonce's. It also records which objects already exist, so that install.sql can keep their grants.
DO $do$
DECLARE
    v_schema    record;
    v_installed int;
BEGIN
    -- Only one install may run at a time. This is the advisory lock that the migration tool tern
    -- takes.
    PERFORM pg_catalog.pg_advisory_xact_lock(9628173550095224);
    IF pg_catalog.to_regclass('pg_catalog.pg_dist_object') IS NOT NULL THEN
        SET LOCAL citus.enable_unsafe_triggers = on;
        -- If no payonce object is distributed yet, the Citus workers do not need this DDL, so turn propagation off.
        -- With propagation on, Citus would copy the existing roles to the workers in this transaction, and only a
        -- superuser may do that.
        IF NOT EXISTS (SELECT FROM pg_catalog.pg_dist_object AS d JOIN pg_catalog.pg_namespace AS n ON n.oid = d.objid
                        WHERE d.classid = n.tableoid AND n.nspname = ANY (ARRAY['guard'])) THEN
            SET LOCAL citus.enable_ddl_propagation = off;
        END IF;
    END IF;
    FOR v_schema IN
        SELECT n.nspname AS name
          FROM pg_catalog.pg_namespace AS n
         WHERE n.nspname = ANY (ARRAY['guard'])
           AND NOT EXISTS (
               SELECT FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_attribute AS a ON a.attrelid = c.oid
                WHERE c.relnamespace = n.oid AND a.attname = 'fence'
                  AND CASE n.nspname WHEN 'guard' THEN c.relname = 'idempotency_keys'
                      ELSE c.relname IN ('charges', 'movements') END)
           AND (EXISTS (SELECT FROM pg_catalog.pg_class AS c WHERE c.relnamespace = n.oid)
                OR EXISTS (SELECT FROM pg_catalog.pg_proc AS p WHERE p.pronamespace = n.oid)
                OR EXISTS (SELECT FROM pg_catalog.pg_type AS t WHERE t.typnamespace = n.oid))
    LOOP
        RAISE EXCEPTION 'schema % has objects, and none of payonce: it is somebody else''s, and nothing was changed', v_schema.name
            USING ERRCODE = 'duplicate_schema',
                  HINT = 'Give payonce a database of its own, or install the guard alone under another name: '
                         'payonce sql --schema payonce_guard';
    END LOOP;
    IF pg_catalog.to_regprocedure('guard.version()') IS NOT NULL THEN
        EXECUTE 'SELECT guard.version()' INTO v_installed;
        IF v_installed > 20 THEN
            RAISE EXCEPTION 'guard version % is installed, and cannot be replaced by the older version 20', v_installed
                USING ERRCODE = 'object_not_in_prerequisite_state';
        END IF;
    END IF;
    PERFORM pg_catalog.set_config('payonce.had_version', coalesce(v_installed, 20)::text, true);
    PERFORM pg_catalog.set_config('payonce.had', coalesce((
        SELECT pg_catalog.array_agg(o.oid)::text
          FROM (SELECT n.oid, n.oid FROM pg_catalog.pg_namespace AS n
                UNION ALL
                SELECT p.oid, p.pronamespace FROM pg_catalog.pg_proc AS p
                UNION ALL
                SELECT c.oid, c.relnamespace FROM pg_catalog.pg_class AS c) AS o (oid, namespace)
          JOIN pg_catalog.pg_namespace AS n ON n.oid = o.namespace
         WHERE n.nspname = ANY (ARRAY['guard'])), '{}'), true);
    -- Leave out the stubs that an old install may have left, which are not SECURITY DEFINER.
    PERFORM pg_catalog.set_config('payonce.had_grants', coalesce((
        SELECT pg_catalog.jsonb_agg(g)::text
          FROM (SELECT p.pronamespace, p.proname, e.grantee, e.is_grantable
                  FROM pg_catalog.pg_proc AS p
                  JOIN pg_catalog.pg_namespace AS n ON n.oid = p.pronamespace, pg_catalog.aclexplode(p.proacl) AS e
                 WHERE n.nspname = ANY (ARRAY['guard']) AND (p.prosecdef OR p.prokind = 'p')) AS g), '[]'), true);
END;
$do$;
DO $do$
DECLARE
    c_named CONSTANT text := pg_catalog.current_setting('payonce.grantee');
    v_owner text;
BEGIN
    -- Citus can alter a distributed table in this transaction only in
    -- sequential mode.
    PERFORM pg_catalog.set_config('citus.multi_shard_modify_mode', 'sequential', true);
    IF pg_catalog.current_setting('server_version_num')::int < 150000 THEN
        RAISE EXCEPTION 'the guard needs PostgreSQL 15 or newer, this is %',
            pg_catalog.current_setting('server_version');
    END IF;
    -- The functions run as their owner: a superuser who upgrades must not leave
    -- some of them running as a superuser.
    SELECT pg_catalog.pg_get_userbyid(n.nspowner) INTO v_owner
      FROM pg_catalog.pg_namespace AS n
     WHERE n.nspname = 'guard' AND pg_catalog.pg_get_userbyid(n.nspowner) <> current_user;
    IF FOUND THEN
        BEGIN
            EXECUTE pg_catalog.format('SET LOCAL ROLE %I', v_owner);
        EXCEPTION
            -- A second service may have the same script among its migrations. It succeeds if the owner has installed
            -- this version, and has given access to the role that the script would give it to.
            WHEN insufficient_privilege THEN
                IF pg_catalog.to_regprocedure('guard.version()') IS NULL THEN
                    RAISE;
                ELSIF guard.version() = 20 AND pg_catalog.has_function_privilege(
                    coalesce(nullif(c_named, ''), current_user), 'guard.claim'::pg_catalog.regproc::oid, 'EXECUTE')
                THEN
                    RAISE EXCEPTION 'guard version % is installed, and cannot be replaced by %', guard.version(),
                        current_user;
                END IF;
                RAISE;
        END;
    END IF;
END;
$do$;

-- Choose the role that gets access. The default, payonce_app, has members throughout the cluster, so it is not added
-- to a guard that was installed for named roles. If the schema has no comment that says so, its grants show it.
-- If the owner revoked payonce_app's USAGE on the schema, that role does not get it back either.
DO $do$
DECLARE
    c_named  CONSTANT text := pg_catalog.current_setting('payonce.grantee');
    c_schema CONSTANT pg_catalog.oid := pg_catalog.to_regnamespace('guard');
BEGIN
    -- As in payonce migrate, that role gains no USAGE in a database to which everybody may connect.
    PERFORM pg_catalog.set_config('payonce.shuts_out_app', (
        c_named = '' AND pg_catalog.has_database_privilege('public', pg_catalog.current_database(), 'CONNECT')
        AND pg_catalog.has_schema_privilege(pg_catalog.to_regrole('payonce_app'), c_schema, 'USAGE') IS NOT TRUE
    )::text, true);
    IF c_named <> '' THEN
        IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles AS r WHERE r.rolname = c_named) THEN
            RAISE EXCEPTION 'role % does not exist', c_named USING ERRCODE = 'undefined_object';
        END IF;
    ELSIF (pg_catalog.obj_description(c_schema, 'pg_namespace') LIKE '%for named roles only%' OR (
        SELECT pg_catalog.bool_and(pg_catalog.pg_get_userbyid(e.grantee) <> 'payonce_app'
                                   OR NOT pg_catalog.has_schema_privilege(e.grantee, c_schema, 'USAGE'))
          FROM pg_catalog.pg_proc AS p, pg_catalog.aclexplode(p.proacl) AS e
         WHERE p.pronamespace = c_schema AND p.proname = 'claim' AND e.grantee NOT IN (0, p.proowner)
           AND NOT pg_catalog.has_function_privilege('public', p.oid, 'EXECUTE'))) IS NOT TRUE
    THEN
        PERFORM pg_catalog.set_config('payonce.grantee', 'payonce_app', true);
    END IF;
END;
$do$;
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

-- The guard's schema, table, type and roles. Also printed by `payonce sql`, so
-- every statement of a guard migration must be harmless when it runs again.
--
-- CREATE OR REPLACE FUNCTION changes neither a result nor a parameter's name: a
-- later guard migration (NNN_guard_*.sql) drops such a function, and one that is
-- no longer wanted, where it still is what it was.

-- IF NOT EXISTS alone would ask for CREATE on the database even then.
DO $do$
BEGIN
    IF pg_catalog.to_regnamespace('guard') IS NULL THEN
        CREATE SCHEMA guard;
    END IF;
END;
$do$;
REVOKE ALL ON SCHEMA guard FROM PUBLIC;
COMMENT ON SCHEMA guard IS
    'Idempotency keys: claim, complete and replay, each in one round trip. Start with \df+ guard.*';

-- Roles belong to the whole cluster: another database may be creating this one
-- right now, hence two errors to ignore.
DO $do$
BEGIN
    IF pg_catalog.current_setting('payonce.grantee') = 'payonce_app'
        AND NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = 'payonce_app') THEN
        CREATE ROLE payonce_app NOLOGIN;
    END IF;
EXCEPTION
    WHEN duplicate_object OR unique_violation THEN
        NULL;
    WHEN insufficient_privilege THEN
        RAISE NOTICE 'role payonce_app does not exist and % may not create it', current_user
            USING HINT = 'Ask an administrator to run: CREATE ROLE payonce_app NOLOGIN;',
                  ERRCODE = 'insufficient_privilege';
END;
$do$;

-- No CHECK constraints: PostgreSQL reads and compiles each of them anew for every
-- statement, which took as long as the rest of a claim. The functions, which alone
-- may write here, check their arguments, and the tests run with the constraints
-- (docs/decisions/0001-no-check-constraints-on-hot-tables.md).
-- COLLATE "C": an index in the order of the operating system's language loses keys
-- when an update of that system changes the order, and a lost key charges twice
-- (docs/decisions/0006-indexes-order-by-bytes.md).
CREATE TABLE IF NOT EXISTS guard.idempotency_keys (
    scope            text        COLLATE "C" NOT NULL,
    key              text        COLLATE "C" NOT NULL,
    request_path     text        NOT NULL,
    request_hash     bytea       NOT NULL,
    fence            bigint      NOT NULL,
    response_status  int,
    response_headers jsonb,
    response_body    bytea,
    locked_at        timestamptz NOT NULL,
    lease_until      timestamptz NOT NULL,
    completed_at     timestamptz,
    created_at       timestamptz NOT NULL,
    expires_at       timestamptz NOT NULL,
    CONSTRAINT idempotency_keys_pkey PRIMARY KEY (scope, key)
);

-- A key is written when it is claimed and once more when it is completed: the
-- free space keeps that second version on the same page, out of the index.
-- Citus hands a whole query on to its workers, hence a statement of its own, and
-- none where nothing changes.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_class AS c
                    WHERE c.oid = 'guard.idempotency_keys'::pg_catalog.regclass
                      AND c.reloptions @> ARRAY['fillfactor=70', 'autovacuum_vacuum_scale_factor=0.02']) THEN
        EXECUTE 'ALTER TABLE guard.idempotency_keys SET (fillfactor = 70, autovacuum_vacuum_scale_factor = 0.02)';
    END IF;
END;
$do$;

COMMENT ON TABLE guard.idempotency_keys IS
    'One row per idempotency key. Read and written only by the functions of this schema.';
COMMENT ON COLUMN guard.idempotency_keys.scope IS
    'Who owns the key: the merchant for API calls, ''webhook'' for notifications. 1 to 255 characters.';
COMMENT ON COLUMN guard.idempotency_keys.key IS
    'The idempotency key as the client made it. 1 to 255 characters.';
COMMENT ON COLUMN guard.idempotency_keys.request_path IS
    'Method and path of the request, such as ''POST /v1/charges''. 1 to 2048 characters.';
COMMENT ON COLUMN guard.idempotency_keys.request_hash IS
    'SHA-256 of the raw request body, 32 bytes.';
COMMENT ON COLUMN guard.idempotency_keys.fence IS
    'Number of the newest claim. Starts at the claim''s time in microseconds since 1970 and grows by one '
    'with each claim of the row, so that a key that was deleted and claimed again never repeats a fence.';
COMMENT ON COLUMN guard.idempotency_keys.response_status IS
    'HTTP status of the stored response, 100 to 599; null until completed.';
COMMENT ON COLUMN guard.idempotency_keys.response_headers IS
    'Stored response headers, a JSON object; null until completed.';
COMMENT ON COLUMN guard.idempotency_keys.response_body IS
    'Stored response body, byte for byte; null until completed.';
COMMENT ON COLUMN guard.idempotency_keys.locked_at IS
    'When the newest claim was made.';
COMMENT ON COLUMN guard.idempotency_keys.lease_until IS
    'Until when the newest claim is held; after that an equal request may take the work over.';
COMMENT ON COLUMN guard.idempotency_keys.completed_at IS
    'When the response was stored; null while the work is running or in doubt.';
COMMENT ON COLUMN guard.idempotency_keys.created_at IS
    'When the key was first claimed in its present life.';
COMMENT ON COLUMN guard.idempotency_keys.expires_at IS
    'End of the key''s life: from then on a claim starts anew, whether the row was purged or not.';

CREATE TABLE IF NOT EXISTS guard.operator_log (
    scope  text        COLLATE "C" NOT NULL,
    key    text        COLLATE "C" NOT NULL,
    fence  bigint      NOT NULL,
    action text        NOT NULL,
    actor  text        NOT NULL,
    reason text        NOT NULL,
    forced boolean     NOT NULL,
    at     timestamptz NOT NULL,
    CONSTRAINT operator_log_pkey PRIMARY KEY (scope, key, fence),
    CONSTRAINT action_is_known CHECK (action IN ('release', 'resolve'))
);
COMMENT ON TABLE guard.operator_log IS
    'Keys that a person ended: who, when and why. Outlives the keys; nothing deletes from it.';
COMMENT ON COLUMN guard.operator_log.scope IS 'Who owns the key.';
COMMENT ON COLUMN guard.operator_log.key IS 'The idempotency key.';
COMMENT ON COLUMN guard.operator_log.fence IS 'The fence with which the person held the key.';
COMMENT ON COLUMN guard.operator_log.action IS 'release: freed for a new attempt; resolve: ended with a response.';
COMMENT ON COLUMN guard.operator_log.actor IS 'Who did it.';
COMMENT ON COLUMN guard.operator_log.reason IS 'Why, in the actor''s words.';
COMMENT ON COLUMN guard.operator_log.forced IS 'True when a holder was still at work.';
COMMENT ON COLUMN guard.operator_log.at IS 'When the key was taken.';

DO $do$
BEGIN
    IF pg_catalog.to_regtype('guard.result') IS NULL THEN
        CREATE TYPE guard.result AS (
            outcome          text,
            fence            bigint,
            recovered        boolean,
            response_status  int,
            response_headers jsonb,
            response_body    bytea,
            retry_after_ms   int
        );
    END IF;
END;
$do$;

COMMENT ON TYPE guard.result IS
    'What claim and complete answer: always one row.';
COMMENT ON COLUMN guard.result.outcome IS
    'claim: claimed, replay, conflict or mismatch. complete: completed, replay, conflict or gone.';
COMMENT ON COLUMN guard.result.fence IS
    'The claim''s number, to be handed to complete, release, extend and abandon; null unless claimed or completed.';
COMMENT ON COLUMN guard.result.recovered IS
    'True when an earlier claim of this key was never completed: its work is in doubt, ask before doing it again.';
COMMENT ON COLUMN guard.result.response_status IS
    'Stored HTTP status, with outcome replay or completed.';
COMMENT ON COLUMN guard.result.response_headers IS
    'Stored headers, with outcome replay or completed.';
COMMENT ON COLUMN guard.result.response_body IS
    'Stored body, with outcome replay or completed.';
COMMENT ON COLUMN guard.result.retry_after_ms IS
    'With outcome conflict: milliseconds to wait before asking again, 1 to 1000.';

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

-- These settings replace those of migration 1, which also runs again with every guard-only install.
-- Completing a key changes indexed columns, so free space in a page cannot spare the index writes.
-- Each vacuum rewrites nearly the whole primary key when keys are random, so it should be rare. A key
-- leaves two dead rows, so both factors mean one vacuum whenever a quarter of the keys have been replaced.
DO $do$
BEGIN
    EXECUTE 'ALTER TABLE guard.idempotency_keys SET '
            '(fillfactor = 100, autovacuum_vacuum_scale_factor = 0.5, autovacuum_vacuum_insert_scale_factor = 0.25)';
END;
$do$;

-- Signals of lost commits that do not depend on the storage emptying an unlogged table.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute AS a
                    WHERE a.attrelid = 'guard.continuity'::pg_catalog.regclass AND a.attname = 'started_at') THEN
        EXECUTE 'ALTER TABLE guard.continuity ADD COLUMN started_at timestamptz, ADD COLUMN lineage text, ADD COLUMN restart_only boolean';
    END IF;
END;
$do$;

COMMENT ON COLUMN guard.continuity.started_at IS 'pg_postmaster_start_time() when the row was written. After a restart, the row is checked again.';
COMMENT ON COLUMN guard.continuity.lineage IS 'The system identifier and timeline when the row was written.';
COMMENT ON COLUMN guard.continuity.restart_only IS 'True if a crash that lost nothing would also explain loss_detected_at.';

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

-- This file runs again with every guard-only install, so it locks a table only if there is something to change.
-- Citus needs each statement on its own. No ordinary claim writes to these tables.
DO $do$
BEGIN
    IF NOT EXISTS (SELECT FROM pg_catalog.pg_attribute AS a
                    WHERE a.attrelid = 'guard.operator_log'::pg_catalog.regclass AND a.attname = 'note') THEN
        EXECUTE 'ALTER TABLE guard.operator_log ADD COLUMN request_path text, ADD COLUMN request_hash bytea, '
                'ADD COLUMN first_attempt_at timestamptz, ADD COLUMN note jsonb';
        EXECUTE 'CREATE INDEX operator_log_released ON guard.operator_log ((coalesce(first_attempt_at, at))) '
                'WHERE action IN (''release'', ''forget'')';
        EXECUTE 'CREATE INDEX operator_log_notes ON guard.operator_log (at) WHERE note IS NOT NULL';
        EXECUTE 'CREATE INDEX dropped_doubts_newest ON guard.dropped_doubts (first_attempt_at)';
    END IF;
END;
$do$;

COMMENT ON COLUMN guard.operator_log.request_path IS
    'Method and path of a key that was released, or forgotten on its own; otherwise null.';
COMMENT ON COLUMN guard.operator_log.request_hash IS 'That request''s hash, from which its downstream key is derived.';
COMMENT ON COLUMN guard.operator_log.first_attempt_at IS 'When that request first claimed the key.';
COMMENT ON COLUMN guard.operator_log.note IS 'The note of a released key. The purge erases it after 90 days.';

-- This file runs again with every guard-only install. The rows are written by sql/install.sql.
DO $do$
BEGIN
    IF pg_catalog.to_regclass('guard.upgrades') IS NULL THEN
        CREATE TABLE guard.upgrades (
            from_version int PRIMARY KEY,
            upgraded_at  timestamptz NOT NULL
        );
    END IF;
END;
$do$;

COMMENT ON TABLE guard.upgrades IS 'One row for each upgrade of the guard to version 18 or later.';
COMMENT ON COLUMN guard.upgrades.from_version IS 'The version of the guard that was replaced.';
COMMENT ON COLUMN guard.upgrades.upgraded_at IS 'When the install ended. Earlier versions stored all older keys.';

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
SET LOCAL check_function_bodies = off;
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.finish(
    p_ticket    text,
    p_status    int,
    p_body      text DEFAULT '',
    p_headers   text DEFAULT '{"Content-Type": "application/json"}',
    p_result    text DEFAULT 'by_status',
    OUT status  int,
    OUT headers text,
    OUT body    text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    -- This repeats the test of parse_ticket, to save the nested call.
    v_ticket  jsonb := CASE WHEN p_ticket LIKE '{"key": "%"fence": "%"scope": "%"recovered": %}' THEN p_ticket::jsonb
                            ELSE guard.parse_ticket(p_ticket) END;
    v_scope   text := v_ticket ->> 'scope';
    v_key     text := v_ticket ->> 'key';
    v_fence   bigint := (v_ticket ->> 'fence')::bigint;
    v_now     timestamptz := clock_timestamp();
    v_headers jsonb;
    v_outcome text;
    v_closed  record;
BEGIN
    IF (p_status BETWEEN 100 AND 599) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_status must be 100 to 599' USING ERRCODE = 'IK008';
    END IF;
    -- The work is already done, so accept every spelling of "nothing". PHP encodes an empty map as [].
    status := p_status;
    headers := CASE WHEN p_headers NOT IN ('', '[]', 'null') THEN p_headers ELSE '{}' END;
    v_headers := headers::jsonb;
    -- A package replays only strings, and many frameworks keep a header's value as a list or a number.
    IF jsonb_path_match(v_headers, 'strict $.*.type() != "string"', '{}', true) THEN
        SELECT coalesce(jsonb_object_agg(h.key, j.joined), '{}') INTO v_headers
          FROM jsonb_each(v_headers) AS h,
               LATERAL (SELECT CASE WHEN count(e.value) > 1 AND lower(h.key COLLATE "C") = 'set-cookie' THEN h.value
                                    ELSE to_jsonb(string_agg(e.value, ', ')) END
                          FROM jsonb_array_elements_text('[]' || h.value) AS e) AS j (joined)
         WHERE j.joined IS NOT NULL;
        headers := v_headers::text;
    END IF;
    -- These are returned but not stored: a replay would hand out an old session, and its server frames the body anew.
    IF lower(v_headers::text COLLATE "C") LIKE ANY (ARRAY[
        '{%"set-cookie"%', '{%"content-length"%', '{%"transfer-encoding"%']) THEN
        v_headers := v_headers - ARRAY(SELECT h.name FROM jsonb_object_keys(v_headers) AS h (name)
            WHERE lower(h.name COLLATE "C") IN ('set-cookie', 'content-length', 'transfer-encoding'));
    END IF;
    body := coalesce(p_body, '');
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    -- A fast path for the lease holder's success. It takes the lock of hold, and writes the row of complete_request.
    IF p_status BETWEEN 200 AND 399 AND p_result IN ('by_status', 'success') AND jsonb_typeof(v_headers) = 'object'
        AND current_setting('transaction_isolation') = 'read committed'
    THEN
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = v_headers,
               response_body = convert_to(body, 'UTF8'),
               completed_at = v_now,
               note = CASE WHEN k.created_at <> k.locked_at THEN k.note END, -- see drop_note
               expires_at = (k.expires_at AT TIME ZONE interval '0' + (v_now - k.locked_at)) AT TIME ZONE interval '0'
         WHERE k.scope = v_scope AND k.key = v_key
           AND k.fence = v_fence
           AND k.completed_at IS NULL;
        IF FOUND THEN
            RETURN;
        END IF;
    END IF;
    -- The caller's own code has run, so its redirect is not that of a router, which by_status takes it for.
    IF p_status IN (307, 308) AND coalesce(p_result, 'by_status') = 'by_status' THEN
        p_result := 'success';
    END IF;
    -- The caller's transaction may contain its order. Only an error keeps a second order from committing.
    IF guard.classify_result(p_result, p_status, false) = 'success' THEN
        IF NOT guard.hold(v_scope, v_key, v_fence) THEN
            RAISE EXCEPTION 'this attempt no longer holds its key, so its transaction must not commit'
                USING ERRCODE = 'IK019';
        END IF;
        v_outcome := guard.complete_request(v_scope, v_key, v_fence, status, v_headers, convert_to(body, 'UTF8'));
    END IF;
    IF v_outcome IS DISTINCT FROM 'completed' THEN
        v_closed := guard.close_request(
            v_scope, v_key, v_fence::text, (v_ticket ->> 'recovered')::boolean, v_ticket ->> 'target',
            decode(v_ticket ->> 'hash', 'hex'), status, v_headers::text, convert_to(body, 'UTF8'), p_result,
            p_recovers => (v_ticket ->> 'recovers')::boolean, p_ttl_seconds => (v_ticket ->> 'ttl')::float8,
            p_schema => v_ticket ->> 'schema');
        IF v_closed.outcome NOT IN ('completed', 'released', 'abandoned') THEN
            SELECT * INTO status, headers, body
              FROM guard.build_response(v_closed.outcome, v_closed.status, v_closed.headers, v_closed.body);
        ELSIF v_closed.outcome = 'abandoned' AND p_status IN (401, 425, 429)
            AND coalesce(p_result, 'by_status') = 'by_status'
        THEN
            RAISE WARNING 'the status % does not release an idempotency key, so this key is in doubt', p_status
                USING HINT = 'Limit and authenticate before start. If no work began, pass no_effect as p_result.';
        END IF;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.finish(text, int, text, text, text) IS
'Ends a request that start claimed, and returns the status, headers and body to send after the commit. Call it in the
transaction that writes the work''s rows. p_headers is a JSON object. Its numbers become strings, its lists are joined
with commas, and its nulls are left out. Several cookies stay a list, because each needs a header of its own.
Set-Cookie, Content-Length and Transfer-Encoding are returned but never stored.
p_result is that of close_request, except that 307 and 308 are successes. By default, a success or a decline is stored,
and 401, 408, 425, 429 or a 5xx leaves the key in doubt.
A success raises IK019 if the key was taken over or already has a response. Roll back and send 500; a retry gets the
stored response. Raises IK008, IK009, IK017 and IK018 for invalid arguments.';

-- PostgreSQL evaluates a parameter's default as the caller, so p_role is the caller's role and not the owner's.
CREATE OR REPLACE FUNCTION guard.check_installation(p_role text DEFAULT current_user)
RETURNS TABLE (code text, severity text, problem text, remedy text)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_sort = off
AS $function$
DECLARE
    c_schema  CONSTANT text := 'guard';
    -- A nightly purge may miss one run.
    c_overdue CONSTANT interval := interval '2 days';
    c_enough  CONSTANT bigint := 1000::bigint;
    v_indexes text := (SELECT string_agg(m.m || ';', ' ') FROM guard.missing_indexes() AS m);
    v_denied  text[];
    v_open    text[];
    v_keyless text;
    v_expired timestamptz;
    v_notes   bigint;
BEGIN
    SELECT array_agg(a.name ORDER BY a.name) INTO v_denied
      FROM guard.list_access() AS a
     WHERE a.access = 'service'
       AND NOT (has_schema_privilege(p_role, c_schema, 'USAGE')
                AND has_function_privilege(p_role, a.routine, 'EXECUTE'));
    SELECT array_agg(o.name ORDER BY o.name) INTO v_open
      FROM (SELECT p.proname::text FROM pg_proc AS p
             WHERE p.pronamespace = c_schema::regnamespace AND p.prosecdef
               AND has_function_privilege('public', p.oid, 'EXECUTE')
            UNION ALL
            SELECT c.relname::text FROM pg_class AS c
             WHERE c.relnamespace = c_schema::regnamespace AND c.relkind = 'r'
               AND (has_table_privilege('public', c.oid, 'DELETE, TRUNCATE')
                    OR has_any_column_privilege('public', c.oid, 'SELECT, INSERT, UPDATE'))) AS o (name);
    -- A restore adds primary keys last, so an interrupted one leaves tables that look complete.
    SELECT string_agg(format('ALTER TABLE guard.%I ADD PRIMARY KEY (%s);', t.name, t.columns), ' ') INTO v_keyless
      FROM (VALUES ('idempotency_keys', 'scope, key'), ('renewals', 'scope, key, fence'),
                   ('dropped_doubts', 'scope, key, fence'), ('operator_log', 'scope, key, fence'),
                   ('continuity', 'only_row')) AS t (name, columns)
     WHERE NOT EXISTS (SELECT FROM pg_index AS i
                        WHERE i.indrelid = to_regclass(format('guard.%I', t.name)) AND i.indisprimary);
    -- Without their indexes, these queries would read the whole table.
    IF v_indexes IS NULL THEN
        SELECT k.expires_at INTO v_expired -- The header of stats explains why this is not min().
          FROM guard.idempotency_keys AS k
         WHERE k.response_status IS NOT NULL AND k.expires_at < now() - c_overdue AND k.note IS NULL
         ORDER BY k.expires_at LIMIT 1;
        v_notes := guard.count_overdue_notes(c_enough);
    END IF;

    RETURN QUERY
    SELECT f.name, f.level, f.finding, f.advice
      FROM guard.purge_job() AS job, LATERAL (VALUES
        (v_denied IS NOT NULL, 'grants_missing', 'error',
         format('The role %I may not call %s of the guard''s routines, such as guard.%s.',
                p_role, cardinality(v_denied), v_denied[1]),
         format('Run as the owner: SELECT guard.grant_access(%L);', p_role)),
        -- Only a warning, because a reconciler in SQL needs no more than settle_doubt.
        (has_function_privilege(p_role, 'guard.settle_doubt'::regproc::oid, 'EXECUTE')
         AND NOT has_function_privilege(p_role, 'guard.settle_doubt_with_remark'::regproc::oid, 'EXECUTE'),
         'reconciler_grant_missing', 'warning',
         format('The role %I may not call guard.settle_doubt_with_remark, so every verdict of a package fails.',
                p_role),
         format('Run as the owner: GRANT EXECUTE ON FUNCTION guard.settle_doubt_with_remark TO %I;', p_role)),
        (v_open IS NOT NULL, 'open_to_public', 'error',
         format('PUBLIC has privileges on %s of the guard''s objects, such as guard.%s.',
                cardinality(v_open), v_open[1]),
         'Run the guard''s install script again.'),
        (v_keyless IS NOT NULL, 'primary_key_missing', 'error',
         'A table of the guard has no primary key, so calls that write to it can fail.',
         'Run as the owner: ' || v_keyless),
        (current_setting('fsync') = 'off' AND guard.detect_platform() IS NULL, 'fsync_off', 'warning',
         'fsync is off, so a power failure can lose keys.', 'Set fsync = on in production.'),
        (current_setting('full_page_writes') = 'off' AND guard.detect_platform() IS NULL,
         'full_page_writes_off', 'warning', 'full_page_writes is off, so a power failure can corrupt keys.',
         'Set full_page_writes = on, unless the file system prevents partial writes.'),
        ((SELECT c.relpersistence = 'u' FROM pg_class AS c WHERE c.oid = 'guard.idempotency_keys'::regclass),
         'keys_unlogged', 'warning', 'The table of keys is unlogged, so a crash empties it.',
         'Run as the owner: ALTER TABLE guard.idempotency_keys SET LOGGED;'),
        (v_indexes IS NOT NULL, 'indexes_missing', 'warning',
         'An index is missing, so purging and listing keys read the whole table.',
         'Run as the owner, outside a transaction: ' || v_indexes),
        (v_expired IS NOT NULL, 'not_purged', 'warning',
         format('Nothing has purged a key that expired %s days ago.', date_part('day', now() - v_expired)),
         'Schedule your package''s purge, or CALL guard.purge(), at least daily.'),
        (v_notes > 0, 'notes_overdue', 'warning',
         format('Keys with a note are overdue for reconciling (%s%s), so a charge may lack its order.',
                v_notes, CASE WHEN v_notes = c_enough THEN ' or more' END),
         'Run a reconciler about once a minute, and check its match, its schema and its log.'),
        (job.last_status = 'failed' OR NOT job.active, 'purge_job_failing', 'warning',
         CASE WHEN job.active THEN format('The last purge by pg_cron failed: %s.', btrim(job.last_message, chr(10)))
              ELSE 'The purge job of pg_cron is inactive.' END,
         CASE WHEN job.active THEN 'If it cannot connect, set cron.use_background_workers = on, or provide a .pgpass.'
              ELSE 'Run as the owner: SELECT guard.schedule_purge();' END)
      ) AS f (applies, name, level, finding, advice)
     WHERE f.applies;
END;
$function$;

COMMENT ON FUNCTION guard.check_installation(text) IS
'Returns one row for each problem of this installation, with its remedy. It checks the settings of the current session,
and the grants of p_role, which is the caller by default. The codes, by severity:
  error    grants_missing, open_to_public, primary_key_missing
  warning  fsync_off, full_page_writes_off, keys_unlogged, indexes_missing, purge_job_failing,
           not_purged (a key expired more than two days ago), notes_overdue (see count_doubts),
           reconciler_grant_missing (the role may call settle_doubt, but not settle_doubt_with_remark)';

-- See create_distributed_table and create_distributed_function in
-- https://docs.citusdata.com/en/stable/develop/api_udf.html
CREATE OR REPLACE FUNCTION guard.distribute(p_by text DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_table    CONSTANT text := 'guard.idempotency_keys';
    v_by       text;
    v_table    text;
    v_beside   boolean;
    v_function record;
BEGIN
    IF p_by NOT IN ('key', 'scope') THEN
        RAISE EXCEPTION 'p_by must be key or scope, or null for what it is' USING ERRCODE = 'IK014';
    END IF;
    IF to_regprocedure('create_distributed_function(regprocedure, text, text, boolean)') IS NULL THEN
        RAISE EXCEPTION 'Citus is not installed in database %: nothing is distributed', current_database()
            USING ERRCODE = 'IK013',
                  HINT = 'Install Citus 11 or newer on every node, set shared_preload_libraries = ''citus'', '
                         'restart, and run in this database, on every node: CREATE EXTENSION citus;';
    END IF;

    -- To distribute a table and then functions in one transaction, Citus must use one connection per worker.
    PERFORM set_config('citus.multi_shard_modify_mode', 'sequential', true);

    EXECUTE format('SELECT column_to_column_name(d.logicalrelid, d.partkey) FROM pg_dist_partition AS d'
                   ' WHERE d.logicalrelid = %L::regclass', c_table)
       INTO v_by;
    IF v_by <> p_by THEN
        RAISE EXCEPTION 'the keys are distributed by % already', v_by
            USING ERRCODE = 'IK014',
                  HINT = format('While nothing calls the guard, run SELECT undistribute_table(%L), then this again.', c_table);
    END IF;
    IF v_by IS NULL THEN
        v_by := coalesce(p_by, 'key');
        EXECUTE format('SELECT create_distributed_table(%L, %L, colocate_with => %L)', c_table, v_by, 'none');
    END IF;

    -- These tables are read and written together with a key, so their rows must be on its worker.
    FOREACH v_table IN ARRAY ARRAY['guard.renewals', 'guard.dropped_doubts'] LOOP
        EXECUTE format('SELECT t.colocationid = k.colocationid FROM pg_dist_partition AS t, pg_dist_partition AS k'
                       ' WHERE t.logicalrelid = %L::regclass AND k.logicalrelid = %L::regclass', v_table, c_table)
           INTO v_beside;
        CONTINUE WHEN v_beside;
        IF NOT v_beside THEN -- the keys were distributed anew
            EXECUTE format('SELECT undistribute_table(%L)', v_table);
        END IF;
        EXECUTE format('SELECT create_distributed_table(%L, %L, colocate_with => %L)', v_table, v_by, c_table);
    END LOOP;

    FOR v_function IN
        SELECT p.oid::regprocedure AS signature, coalesce('p_key' = ANY (p.proargnames), false) AS by_key
          FROM pg_proc AS p
         WHERE p.pronamespace = 'guard'::regnamespace
           AND p.prokind = 'f'
           AND ('p_key' = ANY (p.proargnames) OR p.provolatile = 'i')
           -- The operators' functions stay on the coordinator, where their log is.
           AND p.proname NOT LIKE 'operator\_%'
           -- open_request reads the continuity row, which is on the coordinator too.
           AND p.proname NOT IN ('open_request', 'open_request_with_note')
           -- These functions must run on the same node as the application's transaction, because they rely on that
           -- node's advisory locks and synchronous standby.
           AND p.proname NOT IN ('enter_request', 'store_request', 'record_claim')
         ORDER BY p.proname <> 'claim', p.proname -- claim is first: the others need its result type on the workers
    LOOP
        IF v_function.by_key THEN
            EXECUTE format('SELECT create_distributed_function(%L, %L, %L)', v_function.signature, 'p_' || v_by, c_table);
        ELSE
            EXECUTE format('SELECT create_distributed_function(%L)', v_function.signature);
        END IF;
    END LOOP;
    -- Citus creates the functions on the workers with the default EXECUTE privilege for PUBLIC, so revoke it
    -- again.
    REVOKE ALL ON ALL ROUTINES IN SCHEMA guard FROM PUBLIC;
END;
$function$;

COMMENT ON FUNCTION guard.distribute(text) IS
'Distributes the keys and the functions over a Citus cluster, so that a call runs on the worker that holds its key. Call it on
the coordinator; it is safe to repeat. p_by is key or scope. Null keeps the current choice, and means key the first time.
This is for the guard alone: payonce migrate --distribute distributes the payment service.
Raises IK013 if Citus 11 or newer is not installed, and IK014 if p_by is invalid or differs from the current choice.';

CREATE OR REPLACE FUNCTION guard.grant_access(p_role text, p_access text DEFAULT 'service')
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_routine regprocedure;
BEGIN
    -- This also refuses the name "public", which GRANT would read as every role.
    IF NOT EXISTS (SELECT FROM pg_roles AS r WHERE r.rolname = p_role) THEN
        RAISE EXCEPTION 'role % does not exist', p_role USING ERRCODE = 'IK014';
    END IF;
    FOR v_routine IN SELECT a.routine FROM guard.list_access() AS a WHERE a.access = p_access LOOP
        EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %I', v_routine, p_role);
    END LOOP;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'p_access must be %',
            (SELECT string_agg(DISTINCT a.access, ' or ') FROM guard.list_access() AS a) USING ERRCODE = 'IK014';
    END IF;
    EXECUTE format('GRANT USAGE ON SCHEMA guard TO %I', p_role);
END;
$function$;

COMMENT ON FUNCTION guard.grant_access(text, text) IS
'Lets a role use this installation, now and after upgrades. Call it as the owner. With the p_access service, the role can
guard requests and purge. reconciler adds next_doubt, lock_doubt, settle_doubt and settle_doubt_with_remark.
A reconciler can read every note. To take all access away, revoke USAGE on the schema.
Raises IK014 for an unknown role or p_access.';

-- Citus sends a whole function call to the worker that stores the key only if the call is alone in its transaction.
-- Code that would batch several calls therefore first asks is_distributed whether the keys are on workers.
CREATE OR REPLACE FUNCTION guard.is_distributed()
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off, other_warnings = off
BEGIN
    IF to_regclass('pg_catalog.pg_dist_partition') IS NOT NULL THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        RETURN EXISTS (SELECT 1 FROM pg_dist_partition AS d WHERE d.logicalrelid = 'guard.idempotency_keys'::regclass);
    END IF;
    RETURN false;
END;
$function$;

COMMENT ON FUNCTION guard.is_distributed IS
'True if Citus has distributed the keys.';

-- Decides who may call what. Only the owner may call a routine that is not listed here.
CREATE OR REPLACE FUNCTION guard.list_access()
RETURNS TABLE (access text, name text, routine regprocedure, is_entry boolean)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
ROWS 50
AS $function$
BEGIN
    RETURN QUERY
    SELECT a.kind, p.proname::text COLLATE "default", p.oid::regprocedure, p.proname = ANY (a.entries)
      FROM (VALUES
               ('service', ARRAY['claim', 'open_request'], ARRAY[
                   'start', 'start_in_transaction', 'finish', 'renew',
                   'complete', 'release', 'extend', 'abandon', 'hold', 'is_held', 'inspect', 'once',
                   'close_request', 'record_commit', 'extend_request', 'renew_request', 'hold_request',
                   'cancel_request', 'open_requests', 'close_requests',
                   'enter_request', 'store_request', 'record_claim', 'complete_request',
                   'purge', 'purge_batch', 'purge_expired', 'purge_job', 'table_pages',
                   'version', 'require_version', 'check_installation', 'stats', 'count_doubts',
                   'detect_loss', 'is_recovering', 'is_distributed', 'open_request_with_note', 'reference',
                   'resolve_key']),
               ('reconciler', ARRAY['next_doubt', 'settle_doubt'], ARRAY['lock_doubt', 'settle_doubt_with_remark'])
           ) AS a (kind, entries, others)
      JOIN pg_proc AS p ON p.pronamespace = 'guard'::regnamespace AND p.proname = ANY (a.entries || a.others);
END;
$function$;

COMMENT ON FUNCTION guard.list_access() IS
'Internal: the routines of each kind of access. An upgrade takes a grant on an entry routine to mean that kind.';

-- Returns the statements that build the key table's missing secondary indexes. Claims need none of these indexes. They
-- keep purge, stats, next_doubt and operator_list fast in a large table.
--
-- Building an index blocks claims unless it is built CONCURRENTLY, which a function cannot do. An install therefore
-- builds these indexes only if the table is small. For a large table, `payonce migrate` or an operator builds them.
--
-- A lookup of one key must always use the primary key, so these indexes are defined in ways that the planner cannot
-- use for such a lookup:
--   - The index of due keys requires a note, and no lookup states that condition plainly.
--   - Two other partial indexes have a condition on response_status. Lookups filter on completed_at instead, so the
--     planner cannot prove that the index condition holds.
--   - The remaining index stores the scope in the POSIX collation, and lookups use the C collation. Both sort alike, but
--     the planner uses an index only if its collation is the same as the query's.
--
-- No index is on an expression, because PostgreSQL would prepare that expression again for every INSERT of a key.
CREATE OR REPLACE FUNCTION guard.missing_indexes()
RETURNS SETOF text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT s.statement
      FROM (VALUES
               ('idempotency_keys_newest', '(created_at, scope COLLATE "POSIX")'),
               ('idempotency_keys_open', '(created_at) WHERE response_status IS NULL'),
               ('idempotency_keys_expiry', '(expires_at) WHERE response_status IS NOT NULL'),
               ('idempotency_keys_due', '(app_schema COLLATE "C", due_at) WHERE note IS NOT NULL')
           ) AS i (name, of),
           LATERAL (SELECT (SELECT x.indisvalid
                              FROM pg_index AS x
                             WHERE x.indexrelid = to_regclass(format('guard.%I', i.name))) AS valid) AS v,
           LATERAL (VALUES
               -- A failed build leaves an invalid index with the same name.
               (v.valid IS FALSE, format('DROP INDEX CONCURRENTLY guard.%I', i.name)),
               (v.valid IS NOT TRUE, format('CREATE INDEX CONCURRENTLY %I ON guard.idempotency_keys %s', i.name, i.of))
           ) AS s (due, statement)
     WHERE s.due;
END;
$function$;

COMMENT ON FUNCTION guard.missing_indexes() IS
'Returns the statements that build any missing indexes, in order. Run each outside a transaction, as the owner of the schema.
They do not block claims.';

-- Raises an error if the installed guard is older than p_version. It is IMMUTABLE so that PostgreSQL calls it when it
-- plans a prepared statement, and not on every execution.
CREATE OR REPLACE FUNCTION guard.require_version(p_version int)
RETURNS boolean
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_version > guard.version() THEN
        RAISE EXCEPTION 'version % of the guard is installed, and the caller needs version %', guard.version(), p_version
            USING ERRCODE = '42883';
    END IF;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION guard.require_version(int) IS
'Returns true, or raises 42883 (undefined_function) if the installed guard is older than p_version. The packages call it within
their claim. Otherwise a handler could run, and only then find that its response cannot be stored.';

-- The number is GuardVersion in sql/sql.go.
CREATE OR REPLACE FUNCTION guard.version()
RETURNS int
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN 20;
END;
$function$;

COMMENT ON FUNCTION guard.version() IS
'The version of the installed guard. An install never replaces a newer one.';

-- Raises an error if an argument of a claim is invalid. A function call is slow, so most callers first test their
-- arguments in one cheap expression. They call this function only if that test fails.
CREATE OR REPLACE FUNCTION guard.check_claim(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_lease        interval,
    p_ttl          interval
)
RETURNS void
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_scope IS NULL OR char_length(p_scope) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_scope must have 1 to 255 characters' USING ERRCODE = 'IK001';
    END IF;
    IF p_key IS NULL OR char_length(p_key) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_key must have 1 to 255 characters' USING ERRCODE = 'IK002';
    END IF;
    IF p_request_path IS NULL OR char_length(p_request_path) NOT BETWEEN 1 AND 2048 THEN
        RAISE EXCEPTION 'p_request_path must have 1 to 2048 characters' USING ERRCODE = 'IK003';
    END IF;
    IF p_request_hash IS NULL OR octet_length(p_request_hash) <> 32 THEN
        RAISE EXCEPTION 'p_request_hash must be a SHA-256, 32 bytes' USING ERRCODE = 'IK004';
    END IF;
    IF p_lease IS NULL OR p_lease <= interval '0' OR p_lease > interval '1 day' THEN
        RAISE EXCEPTION 'p_lease must be longer than 0 and at most 1 day' USING ERRCODE = 'IK005';
    END IF;
    -- PostgreSQL counts a month as 30 days when it compares intervals, but as a calendar month
    -- when it adds one to a timestamp. The limit is therefore checked in both ways.
    IF p_ttl IS NULL OR p_ttl < p_lease OR p_ttl > interval '3650 days'
        OR timestamp 'epoch' + p_ttl > timestamp 'epoch' + interval '10 years'
    THEN
        RAISE EXCEPTION 'p_ttl must be at least p_lease and at most 3650 days' USING ERRCODE = 'IK006';
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.check_claim(text, text, text, bytea, interval, interval) IS
'Internal: raises IK001 to IK006 for invalid arguments of a claim.';

CREATE OR REPLACE FUNCTION guard.check_holder(p_scope text, p_key text, p_fence bigint)
RETURNS void
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_scope IS NULL OR char_length(p_scope) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_scope must have 1 to 255 characters' USING ERRCODE = 'IK001';
    END IF;
    IF p_key IS NULL OR char_length(p_key) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_key must have 1 to 255 characters' USING ERRCODE = 'IK002';
    END IF;
    IF p_fence IS NULL THEN
        RAISE EXCEPTION 'p_fence must be the number that claim gave' USING ERRCODE = 'IK007';
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.check_holder(text, text, bigint) IS
'Internal: raises IK001, IK002 or IK007 for an invalid scope, key or fencing token.';

-- It reads only the keys that have a note, through the index of due keys. The header of guard.stats explains why
-- enable_bitmapscan is off.
CREATE OR REPLACE FUNCTION guard.count_overdue_notes(p_limit bigint)
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_seqscan = off
SET enable_bitmapscan = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_now       timestamptz := clock_timestamp();
    v_due       timestamptz := v_now - interval '15 minutes';
    -- A verdict is possible an hour after the deadline, and the final one after a day. Each may wait an hour for its
    -- look-up, and gets one more try.
    v_undecided timestamptz := v_now - interval '3 hours';
    v_final     timestamptz := v_now - interval '26 hours';
    v_count     bigint;
BEGIN
    SELECT count(*) INTO v_count
      FROM (SELECT 1
              FROM guard.idempotency_keys AS k
             WHERE k.note IS NOT NULL
               AND (greatest(k.due_at, k.deadline) < v_due
                    OR k.deadline < CASE WHEN k.verdict IS NULL THEN v_undecided ELSE v_final END)
             LIMIT p_limit) AS overdue;
    RETURN v_count;
END;
$function$;

COMMENT ON FUNCTION guard.count_overdue_notes(bigint) IS
'Internal: counts the keys that a reconciler should have settled, up to p_limit unless that is null.';

-- Finds the lease holder's row in transactions above READ COMMITTED.
--
-- Under SERIALIZABLE a lookup locks a whole index page, so transactions on different keys would fail each other with
-- 40001. This function therefore finds the row with INSERT ... ON CONFLICT, whose unique check takes no such lock. It
-- returns the row's ctid, so that the caller needs no index lookup either. If a claim committed after this
-- transaction's snapshot, the unique check raises 40001, whereas a lookup would miss the key.
CREATE OR REPLACE FUNCTION guard.holder_row(p_scope text, p_key text, p_fence bigint)
RETURNS tid
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_address tid;
    v_created timestamptz;
BEGIN
    INSERT INTO guard.idempotency_keys AS k (
        scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
    VALUES (
        p_scope, p_key, '-', decode(repeat('00', 32), 'hex'), p_fence,
        '-infinity', '-infinity', '-infinity', '-infinity')
    ON CONFLICT (scope, key) DO UPDATE
       SET fence = k.fence
     WHERE k.fence = p_fence
       AND k.completed_at IS NULL
    RETURNING k.ctid, k.created_at INTO v_address, v_created;

    -- The key did not exist, so delete the placeholder row.
    IF v_created = '-infinity' THEN
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
        RETURN '(0,0)'::tid;
    END IF;
    RETURN v_address;
END;
$function$;

COMMENT ON FUNCTION guard.holder_row(text, text, bigint) IS
'Internal: locks the uncompleted row with this fencing token and returns its ctid. Returns null for another row, and (0,0) for none.';

-- An attempt usually ends long before its lease does, so a client should retry after a second at most.
CREATE OR REPLACE FUNCTION guard.retry_after_ms(p_lease_left interval)
RETURNS int
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN least(greatest(ceil(extract(epoch FROM p_lease_left) * 1000), 1), 1000)::int;
END;
$function$;

COMMENT ON FUNCTION guard.retry_after_ms(interval) IS
'Internal: how many milliseconds a client should wait after a conflict, from 1 to 1000.';

CREATE OR REPLACE FUNCTION guard.state(
    p_completed_at timestamptz,
    p_lease_until  timestamptz,
    p_expires_at   timestamptz,
    p_now          timestamptz
)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_completed_at IS NULL THEN
        RETURN CASE WHEN p_lease_until > p_now THEN 'held' ELSE 'in_doubt' END;
    END IF;
    RETURN CASE WHEN p_expires_at > p_now THEN 'completed' ELSE 'expired' END;
END;
$function$;

COMMENT ON FUNCTION guard.state(timestamptz, timestamptz, timestamptz, timestamptz) IS
'Internal: held, in_doubt, completed or expired, as inspect and stats report it.';

-- Reports the size of the key table, even to a caller that has no access to the table. stats and the install script use it.
CREATE OR REPLACE FUNCTION guard.table_pages()
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN pg_relation_size('guard.idempotency_keys') / current_setting('block_size')::bigint;
END;
$function$;

COMMENT ON FUNCTION guard.table_pages() IS
'Internal: the size of the key table in pages.';

-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.abandon(p_scope text, p_key text, p_fence bigint)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        UPDATE guard.idempotency_keys AS k
           SET lease_until = least(k.lease_until, v_now), abandoned_fence = k.fence
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        UPDATE guard.idempotency_keys AS k
           SET lease_until = least(k.lease_until, v_now), abandoned_fence = k.fence
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL;
    END IF;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION guard.abandon(text, text, bigint) IS
'Ends the lease now and leaves the key in doubt. The next identical request can claim it only with p_recovers => true.
Returns false, and changes nothing, if the fencing token is stale or the key is completed or deleted.
Raises IK001, IK002 and IK007 for invalid arguments.';

-- claim_key decides the outcome, and describes the locks and waits.
CREATE OR REPLACE FUNCTION guard.claim(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_lease        interval DEFAULT '60 seconds',
    p_ttl          interval DEFAULT '24 hours',
    p_recovers     boolean DEFAULT NULL
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_result guard.result := guard.claim_key(p_scope, p_key, p_request_path, p_request_hash, p_lease, p_ttl,
                                             CASE WHEN NOT p_recovers THEN 'never' ELSE 'unless_noted' END);
BEGIN
    IF v_result.recovered THEN
        IF v_result.outcome = 'in_doubt' THEN
            v_result.recovered := false;
            IF p_recovers IS NOT FALSE THEN
                v_result.outcome := 'conflict';
                v_result.retry_after_ms := 1000;
            END IF;
        ELSIF p_recovers IS NULL THEN -- The error also undoes the claim.
            RAISE EXCEPTION 'an earlier attempt with this key did not finish, and p_recovers does not say what to do'
                USING ERRCODE = 'IK022',
                      HINT = 'Pass p_recovers => true if your code checks what that attempt did when recovered is '
                             'true. Pass p_recovers => false to get the outcome in_doubt.';
        END IF;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.claim(text, text, text, bytea, interval, interval, boolean) IS
'Claims an idempotency key before the work is done. The outcome is one of:
  claimed   Do the work, then call complete, release or abandon with fence, the fencing token.
  replay    The work is done. Send response_status, response_headers and response_body.
  conflict  Another attempt is running, or the key has a note and awaits its reconciler. Respond with 409; the client
            may retry after retry_after_ms.
  mismatch  The key was used with another path or body. Respond with 422.
  in_doubt  Only if p_recovers is false: an earlier attempt did not finish. Respond with 409.
p_recovers decides about a key whose earlier attempt did not finish. With true, it is claimed and recovered is true:
check what that attempt did, for example at the provider, before repeating the work. With null, the call raises IK022.
p_lease is how long the claim is held: 60 seconds by default, more than 0 and at most 1 day. p_ttl is how long the key is
kept: 24 hours by default, at least p_lease and at most 3650 days.
Raises IK001 to IK006 for invalid arguments, and IK010 if other transactions change the key 100 times during the call.';

-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.complete(
    p_scope   text,
    p_key     text,
    p_fence   bigint,
    p_status  int,
    p_headers jsonb,
    p_body    bytea
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_utc     CONSTANT interval := interval '0'; -- an offset is faster than a zone name
    v_row     guard.idempotency_keys;
    v_now     timestamptz := clock_timestamp();
    v_address tid;
    v_result  guard.result;
BEGIN
    IF p_status IS NULL OR p_status NOT BETWEEN 100 AND 599 THEN
        RAISE EXCEPTION 'p_status must be an HTTP status, 100 to 599' USING ERRCODE = 'IK008';
    END IF;
    IF jsonb_typeof(p_headers) <> 'object' THEN
        RAISE EXCEPTION 'p_headers must be a JSON object or null' USING ERRCODE = 'IK009';
    END IF;
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;

    -- The TTL restarts at completion, so that the response is replayed even if the work took longer than the TTL. The
    -- new expiry is computed in UTC, because Citus rejects arithmetic on a column if the result depends on the
    -- session's time zone.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = coalesce(p_headers, '{}'),
               response_body = coalesce(p_body, ''),
               completed_at = v_now,
               expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = coalesce(p_headers, '{}'),
               response_body = coalesce(p_body, ''),
               completed_at = v_now,
               expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL;
    END IF;

    IF FOUND THEN
        v_result.outcome := 'completed';
        v_result.fence := p_fence;
        v_result.recovered := false;
        v_result.response_status := p_status;
        v_result.response_headers := coalesce(p_headers, '{}');
        v_result.response_body := coalesce(p_body, '');
        RETURN v_result;
    END IF;

    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    v_result.recovered := false;
    IF v_address = '(0,0)' THEN
        v_result.outcome := 'gone';
        RETURN v_result;
    END IF;

    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;

    IF NOT FOUND THEN
        v_result.outcome := 'gone';
    ELSIF v_row.completed_at IS NULL THEN
        v_result.outcome := 'conflict';
        v_result.retry_after_ms := guard.retry_after_ms(v_row.lease_until - v_now);
    ELSE
        v_result.outcome := 'replay';
        v_result.response_status := v_row.response_status;
        v_result.response_headers := v_row.response_headers;
        v_result.response_body := v_row.response_body;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.complete(text, text, bigint, int, jsonb, bytea) IS
'Stores the response and ends the claim. p_fence is the fencing token that claim returned. The outcome is one of:
  completed  The response is stored, and every retry gets it.
  replay     A response was stored earlier. Send the one in this result instead of your own.
  conflict   Another attempt took the key over. Respond with 409 instead of your own result.
  gone       The key was released or purged after your lease expired. Nothing is stored.
p_headers is a JSON object or null. A null p_body is stored as empty. The claim''s TTL starts again.
Raises IK001, IK002 and IK007 to IK009 for invalid arguments.';

-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.extend(p_scope text, p_key text, p_fence bigint, p_lease interval)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now     timestamptz;
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF p_lease IS NULL OR p_lease <= interval '0' OR p_lease > interval '1 day' THEN
        RAISE EXCEPTION 'p_lease must be longer than 0 and at most 1 day' USING ERRCODE = 'IK005';
    END IF;
    -- Wait for the lock before reading the clock, so that the wait does not shorten the lease.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_now := clock_timestamp();
        UPDATE guard.idempotency_keys AS k
           SET lease_until = v_now + p_lease
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
        RETURN FOUND;
    END IF;
    IF NOT guard.hold(p_scope => p_scope, p_key => p_key, p_fence => p_fence) THEN
        RETURN false;
    END IF;
    v_now := clock_timestamp();
    UPDATE guard.idempotency_keys AS k
       SET lease_until = v_now + p_lease
     WHERE k.scope = p_scope AND k.key = p_key;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION guard.extend(text, text, bigint, interval) IS
'Makes the lease end p_lease from now (more than 0, at most 1 day). This also works after the lease has expired, unless the key
was taken over. Returns false, and changes nothing, if the fencing token is stale or the key is completed or deleted.
Stop working in that case. Raises IK001, IK002, IK005 and IK007 for invalid arguments.';

-- Locks: the key's row until the transaction ends, so no takeover can come between this check and the caller's writes.
CREATE OR REPLACE FUNCTION guard.hold(p_scope text, p_key text, p_fence bigint)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        RETURN coalesce(guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence) <> '(0,0)', false);
    END IF;
    PERFORM 1
       FROM guard.idempotency_keys AS k
      WHERE k.scope = p_scope AND k.key = p_key
        AND k.fence = p_fence
        AND k.completed_at IS NULL
        FOR NO KEY UPDATE;
    IF FOUND THEN
        RETURN true;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    RETURN false;
END;
$function$;

COMMENT ON FUNCTION guard.hold(text, text, bigint) IS
'Checks that the caller still holds the key, and blocks takeovers until the current transaction ends. Call it first in a
transaction that writes results. Returns false if the fencing token is stale or the key is completed or deleted.
Raises IK001, IK002 and IK007 for invalid arguments.';

CREATE OR REPLACE FUNCTION guard.is_held(p_scope text, p_key text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now  timestamptz := clock_timestamp();
    v_held boolean;
BEGIN
    SELECT k.completed_at IS NULL AND greatest(k.lease_until, r.lease_until) > v_now INTO v_held
      FROM guard.idempotency_keys AS k
      LEFT JOIN guard.renewals AS r ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
     WHERE k.scope = p_scope AND k.key = p_key;
    RETURN coalesce(v_held, false);
END;
$function$;

COMMENT ON FUNCTION guard.is_held(text, text) IS
'Returns true if the key is claimed, not completed and within its lease.';

-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.release(p_scope text, p_key text, p_fence bigint)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address
           AND (k.note IS NULL OR k.created_at = k.locked_at);
    ELSE
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL
           AND (k.note IS NULL OR k.created_at = k.locked_at);
    END IF;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION guard.release(text, text, bigint) IS
'Deletes the key, so that a retry runs as a new request. Call it only if the work certainly had no effect; otherwise call abandon.
Returns false, and changes nothing, if the fencing token is stale or the key is completed or deleted.
A key with a note is released only by its first attempt.
Raises IK001, IK002 and IK007 for invalid arguments.';

-- Writes the key's row for an attempt that began with enter_request, which itself writes no row. p_ticket is the
-- string that enter_request returned (see read_ticket). The ticket's claim token is stored in the row, so that a later
-- call with the same ticket can tell that this attempt owns the row.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.claim_ticket(
    p_scope         text,
    p_key           text,
    p_ticket        text,
    p_target        text,
    p_request_hash  bytea,
    p_previous_hash bytea,
    p_lease_seconds double precision,
    p_ttl_seconds   double precision
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_entered timestamptz := guard.read_ticket(p_ticket);
    v_token   bytea := decode(left(p_ticket, 32), 'hex');
    v_schema  text := CASE WHEN octet_length(p_ticket) > 32 THEN convert_from(decode(substr(p_ticket, 35), 'hex'), 'UTF8') END;
    v_now     timestamptz := clock_timestamp();
    v_path    text := guard.request_path(p_target);
    v_ttl     interval := make_interval(secs => p_ttl_seconds);
    v_lease   interval := least(make_interval(secs => p_lease_seconds), v_ttl);
    v_claim   guard.result;
BEGIN
    PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => v_path,
                              p_request_hash => p_request_hash, p_lease => v_lease, p_ttl => v_ttl);
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    -- Try the insert before any lookup, for two reasons:
    --   - If another attempt is still committing this key, an insert waits for it, whereas a lookup would miss its
    --     row.
    --   - Under SERIALIZABLE, a lookup can cause serialization failures between unrelated keys (see holder_row).
    INSERT INTO guard.idempotency_keys AS k (
        scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at, claim_token, app_schema)
    VALUES (
        p_scope, p_key, v_path, p_request_hash, (date_part('epoch', v_now) * 1000000)::bigint,
        v_now, v_now + v_lease, v_now, v_now + v_ttl, v_token, v_schema)
    ON CONFLICT (scope, key) DO UPDATE
       SET fence = k.fence
     WHERE k.claim_token = v_token
    RETURNING k.fence, k.created_at < k.locked_at INTO v_claim.fence, v_claim.recovered;
    IF FOUND THEN
        RETURN v_claim;
    END IF;

    -- If another attempt completed the key after this attempt began, keep the other attempt's result, even if its TTL
    -- has passed since.
    PERFORM 1 FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key AND k.completed_at >= v_entered;
    IF FOUND THEN
        RETURN v_claim;
    END IF;
    v_claim := guard.preview_claim(p_scope, p_key, v_path, p_request_hash, p_previous_hash, v_lease, v_ttl, v_schema);
    -- Call claim_key only if the dry run above succeeded. A refusal would update the row, which another attempt may
    -- still be about to complete.
    IF v_claim.outcome = 'claimed' THEN
        v_claim := guard.claim_key(
            p_scope => p_scope, p_key => p_key, p_request_path => v_path, p_request_hash => p_request_hash,
            p_previous_hash => p_previous_hash, p_retry => 'transactional',
            p_lease => v_lease, p_ttl => v_ttl, p_schema => v_schema);
        UPDATE guard.idempotency_keys AS k
           SET claim_token = v_token,
               app_schema = v_schema
         WHERE k.scope = p_scope AND k.key = p_key AND k.fence = v_claim.fence;
    END IF;
    RETURN v_claim;
END;
$function$;

COMMENT ON FUNCTION guard.claim_ticket(text, text, text, text, bytea, bytea, double precision, double precision) IS
'Internal: returns the fencing token of the ticket''s row, or a null one if another attempt has the key.';

-- Claims a key inside the caller's transaction, with advisory locks instead of a row.
-- Locks: the advisory locks of lock_key, until the transaction ends. It leaves no row changed or locked.
CREATE OR REPLACE FUNCTION guard.enter_request(
    p_scope            text,
    p_key              text,
    p_target           text,
    p_request_hash     bytea,
    p_previous_hash    bytea DEFAULT NULL,
    p_lease_seconds    double precision DEFAULT 60,
    p_ttl_seconds      double precision DEFAULT 86400,
    -- A parameter's default is evaluated in the caller's context, so current_schema() here sees the
    -- application's search_path.
    p_schema           text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT outcome        text,
    OUT status         int,
    OUT headers        text,
    OUT body           bytea,
    OUT ticket         text,
    OUT recovered      boolean,
    OUT downstream_key text,
    OUT confirm        boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_locked boolean;
    v_path   text;
    v_row    guard.idempotency_keys;
    v_claim  guard.result;
BEGIN
    IF ('' NOT IN (p_scope, p_key, p_target) AND octet_length(p_scope || p_key) <= 255 AND octet_length(p_request_hash) = 32
        AND p_lease_seconds BETWEEN 0.001 AND 86400 AND p_ttl_seconds BETWEEN p_lease_seconds AND 300000000) IS NOT TRUE
    THEN
        PERFORM guard.check_claim(
            p_scope => p_scope, p_key => p_key, p_request_path => guard.request_path(p_target), p_request_hash => p_request_hash,
            p_lease => make_interval(secs => least(coalesce(p_lease_seconds, 0), p_ttl_seconds)), p_ttl => make_interval(secs => p_ttl_seconds));
    END IF;
    v_locked := guard.lock_key(p_scope, p_key, p_target, p_request_hash, p_lease_seconds, v_now, 'take');

    -- Fast paths for a new key and for a replay. They give the same result as preview_claim, but write nothing, so
    -- PostgreSQL assigns no transaction ID.
    IF v_locked AND octet_length(p_target) <= 2048 AND current_setting('transaction_isolation') = 'read committed'
        AND current_setting('transaction_read_only') = 'off'
    THEN
        -- This lookup needs READ COMMITTED, so that it sees what the previous holder of the key's lock committed. At a
        -- higher isolation level, the snapshot may be older than that commit. The function then calls preview_claim
        -- instead, whose INSERT conflicts even with a row that the snapshot hides.
        SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
        IF NOT FOUND THEN
            outcome := 'claimed';
            status := 0;
            headers := '{}';
            recovered := false;
            downstream_key := guard.downstream_key(p_scope, p_key, p_target, p_request_hash);
        ELSE
            v_claim := guard.classify_key(v_row, p_target, p_request_hash, p_previous_hash, v_now, NULL);
        END IF;
    END IF;

    IF outcome IS NULL THEN
        v_path := guard.request_path(p_target);
        IF NOT v_locked THEN
            v_claim := guard.refuse_locked_key(p_scope, p_key, p_target, p_request_hash, p_previous_hash);
        ELSIF v_claim.outcome IS DISTINCT FROM 'replay' THEN
            v_claim := guard.preview_claim(p_scope, p_key, v_path, p_request_hash, p_previous_hash,
                                           make_interval(secs => p_lease_seconds), make_interval(secs => p_ttl_seconds), p_schema);
        END IF;
        v_claim := guard.check_replay(p_scope, p_key, p_schema, v_claim);
        outcome := v_claim.outcome;
        status := coalesce(v_claim.response_status, 0);
        headers := coalesce(v_claim.response_headers::text, '{}');
        body := v_claim.response_body;
        recovered := v_claim.recovered;
        downstream_key := guard.find_downstream_key(p_scope, p_key, v_path, p_request_hash, p_previous_hash, recovered);
    END IF;

    confirm := current_setting('synchronous_standby_names') <> '';
    IF outcome = 'claimed' THEN
        ticket := encode(int8send((date_part('epoch', v_now) * 1000000)::bigint) || substr(uuid_send(gen_random_uuid()), 9), 'hex')
            || coalesce('00' || encode(convert_to(p_schema, 'UTF8'), 'hex'), '');
        RETURN;
    END IF;
    ticket := '';
    downstream_key := '';
    confirm := confirm AND outcome = 'replay';
    IF confirm THEN -- see claim_key
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.enter_request(text, text, text, bytea, bytea, double precision, double precision, text) IS
'Claims the key of an HTTP request inside the transaction that does its work. It stores nothing: the claim is a lock, which
ends with the transaction or after one to two leases. Prefer open_request, whose row outlives a crash or a lost connection.
Above READ COMMITTED, this call also takes the transaction''s snapshot.
The arguments, the outcomes and downstream_key are those of open_request. After claimed, set a savepoint, run the handler and
pass ticket to store_request. After any other outcome, end the transaction. p_schema defaults to the caller''s current_schema();
null turns that check off.
recovered means that an earlier durable claim did not finish. confirm means that the server has a synchronous standby: send
the response, also a replay, only after this transaction has committed without a warning about that standby.
Raises IK001 to IK006 for invalid arguments, 25006 instead of claiming a key in a read-only transaction, and 55P03 after
waiting 250 ms for a lock.';

-- Returns the downstream key, which is the idempotency key that the handler sends to its provider. It is derived from
-- the request's hash, and must be the same for every attempt. An application that has changed how it hashes requests
-- also passes the old hash, as p_previous_hash. If an earlier attempt stored the old hash in the idempotency key's
-- row, the downstream key is derived from the old hash.
-- Locks: none.
CREATE OR REPLACE FUNCTION guard.find_downstream_key(
    p_scope         text,
    p_key           text,
    p_request_path  text,
    p_request_hash  bytea,
    p_previous_hash bytea,
    p_recovered     boolean
)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    IF p_recovered AND p_previous_hash <> p_request_hash THEN
        PERFORM 1 FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key AND k.request_hash = p_previous_hash;
        IF FOUND THEN
            RETURN guard.downstream_key(p_scope, p_key, p_request_path, p_previous_hash);
        END IF;
    END IF;
    RETURN guard.downstream_key(p_scope, p_key, p_request_path, p_request_hash);
END;
$function$;

COMMENT ON FUNCTION guard.find_downstream_key(text, text, text, bytea, bytea, boolean) IS
'Internal: returns the downstream key for the hash under which the key was claimed.';

-- Takes and checks the advisory locks that keep duplicates of a request from running together. enter_request needs
-- these locks because it writes no row for its key. If two attempts run despite the locks, the primary key lets only
-- one of them commit.
--
-- The session that holds a key (the holder) has four kinds of advisory lock. Each lock is identified by a numeric ID.
--
--   period    Keeps duplicates out, but only for a limited time, like a lease. Time is divided into periods, each one
--             lease long, and the key has a separate lock for each period. The holder locks the period that contains
--             p_at and the next one. For example, a holder that starts in period 7 locks 7 and 8. A duplicate with the
--             same lease length is refused in period 8 too, because it needs 8 and 9. In period 9 it needs 9 and 10,
--             which are free. So a frozen holder stops blocking duplicates after one to two leases.
--   presence  Shows that a session is using the key. It is a shared lock whose ID depends only on the key, so attempts
--             see each other even if their leases or clocks differ. open_request may take it exclusively to insert a
--             row.
--   deadline  Shows when the holder's lease ends. It is a shared lock, and the lower 32 bits of its ID are that time
--             in hundredths of a second. Other sessions read the ID from pg_locks.
--   marker    Shows which request the holder is running, to tell a duplicate from a different request with the same
--             key. Its ID has two parts: a hash of the key and a hash of the request.
CREATE OR REPLACE FUNCTION guard.lock_key(
    p_scope         text,
    p_key           text,
    p_target        text,
    p_request_hash  bytea,
    p_lease_seconds double precision,
    p_at            timestamptz,
    p_action        text
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_half     CONSTANT bigint := 4294967295;
    v_name     text := ARRAY['guard', p_scope, p_key]::text;
    v_at       double precision := date_part('epoch', p_at);
    v_period   bigint := floor(v_at / greatest(p_lease_seconds, 0.001))::bigint;
    v_this     bigint := hashtextextended(v_name, v_period);
    v_next     bigint := hashtextextended(v_name, v_period + 1);
    v_presence bigint := hashtextextended(p_key, hashtextextended(p_scope, 1));
    v_key      int := hashtext(v_name);
    v_deadline bigint := (v_key::bigint << 32) | (floor((v_at + least(p_lease_seconds, 86400)) * 100)::bigint & c_half);
    v_request  int := hashtext(p_target || encode(p_request_hash, 'hex'));
    v_locked   boolean;
    v_now      bigint;
BEGIN
    CASE p_action
    WHEN 'take' THEN
        -- Take the deadline lock before the presence lock. Another session that finds our presence lock in pg_locks
        -- can then also read when our lease ends.
        v_locked := CASE WHEN NOT pg_try_advisory_xact_lock(v_this) THEN false
                         WHEN NOT pg_try_advisory_xact_lock(v_next) THEN false
                         WHEN NOT pg_try_advisory_xact_lock_shared(v_deadline) THEN false
                         ELSE pg_try_advisory_xact_lock_shared(v_presence) END;
    WHEN 'share' THEN
        v_locked := pg_try_advisory_xact_lock_shared(v_this);
        IF v_locked THEN
            -- If open_request is inserting the key's row in another session, this waits for that transaction to end,
            -- just as an INSERT of the key would.
            PERFORM pg_advisory_xact_lock_shared(v_presence);
        END IF;
    ELSE -- compare
        IF NOT pg_try_advisory_xact_lock_shared(v_key, v_request) THEN
            RETURN true;
        END IF;
        -- A marker lock shows which request the key's holder is running, and no session has the one for this request.
        -- That does not prove that the holder is running a different request, because the holder takes and releases
        -- its locks one by one. So report a mismatch (return false) only if pg_locks shows a marker lock for this key
        -- and a different request. A wrongly reported mismatch would tell the client to pay under a new key.
        RETURN NOT EXISTS (
            SELECT FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
             WHERE l.locktype = 'advisory' AND l.mode = 'ExclusiveLock' AND l.objsubid = 2
               AND l.classid = v_key::oid AND l.objid <> v_request::oid AND d.datname = current_database());
    END CASE;

    -- Usually no other session holds the presence lock. To check that without reading pg_locks, try to take the lock
    -- exclusively. The same expression releases it again, so that a cancelled query cannot leave it held.
    IF (CASE WHEN NOT v_locked THEN false
             WHEN pg_try_advisory_lock(v_presence) THEN NOT pg_advisory_unlock(v_presence)
             ELSE true END)
    THEN
        -- Another session may be using the key. Every such session has the key's presence lock, so look for that lock
        -- in pg_locks. Return false (the key is busy) in either of these situations:
        --   - The other session is running a request, and its lease has not expired. Such a session also has a
        --     deadline lock, whose ID says when the lease ends.
        --   - The other session has no deadline lock, which means that it is only writing the key's row, and p_action
        --     is 'take'. The caller of 'take' (enter_request) would not see the uncommitted row.
        v_now := floor(date_part('epoch', clock_timestamp()) * 100)::bigint;
        v_locked := NOT EXISTS (
            SELECT FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
             WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND l.granted AND l.pid IS DISTINCT FROM pg_backend_pid() AND d.datname = current_database()
             GROUP BY l.pid
            HAVING bool_or(((l.classid::bigint << 32) | l.objid::bigint) = v_presence)
               AND coalesce(bool_or(((l.objid::bigint - v_now) & c_half) < c_half / 2) FILTER (WHERE l.classid = v_key::oid), p_action = 'take'));
    END IF;
    -- Take the marker lock last, and succeed even if it is unavailable. Without it, a different request with the same
    -- key merely gets conflict instead of mismatch.
    RETURN CASE WHEN v_locked AND p_action <> 'share' THEN pg_try_advisory_xact_lock(v_key, v_request) IS NOT NULL ELSE v_locked END;
END;
$function$;

COMMENT ON FUNCTION guard.lock_key(text, text, text, bytea, double precision, timestamptz, text) IS
'Internal: take locks the key for this transaction, and share keeps it from being taken. Each returns false if
another session has the key. compare returns false if that session runs another request.';

-- Makes a dry run of a claim: it calls claim_key and rolls back the writes. The rollback also releases the lock on
-- the key's row. If the handler's transaction kept that lock, a handler that hangs would block the key forever.
-- Locks: the same as guard.claim, but they are released before this function returns.
CREATE OR REPLACE FUNCTION guard.preview_claim(
    p_scope         text,
    p_key           text,
    p_request_path  text,
    p_request_hash  bytea,
    p_previous_hash bytea,
    p_lease         interval,
    p_ttl           interval,
    p_schema        text
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_claim guard.result;
BEGIN
    v_claim := guard.claim_key(
        p_scope => p_scope, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
        p_previous_hash => p_previous_hash, p_retry => 'transactional',
        p_lease => least(p_lease, p_ttl), p_ttl => p_ttl, p_schema => p_schema);
    RAISE EXCEPTION 'undo the claim' USING ERRCODE = 'IK019';
EXCEPTION
    WHEN SQLSTATE 'IK019' THEN
        RETURN v_claim;
    WHEN serialization_failure THEN
        -- Another attempt changed the key after this transaction's snapshot. The client's retry will see its result.
        v_claim.outcome := 'conflict';
        v_claim.recovered := false;
        RETURN v_claim;
END;
$function$;

COMMENT ON FUNCTION guard.preview_claim(text, text, text, bytea, bytea, interval, interval, text) IS
'Internal: returns what claim_key would decide for a transactional route, and leaves the key unchanged.';

-- Checks a ticket from enter_request, and returns the time at which it was issued. A ticket is these bytes, in hex:
--   - The claim token: 8 bytes for that time, in microseconds since 1970, and 8 random bytes.
--   - Optionally, a zero byte and the name of the application's schema. Later calls cannot look the schema up
--     themselves, because the connection or its search_path may have changed.
CREATE OR REPLACE FUNCTION guard.read_ticket(
    p_ticket text
)
RETURNS timestamptz
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF (p_ticket ~ '^00[0-9a-f]{30}(00([0-9a-f]{2})*){0,1}$') IS NOT TRUE THEN
        RAISE EXCEPTION 'p_ticket must be the ticket that enter_request returned' USING ERRCODE = 'IK017';
    END IF;
    RETURN to_timestamp(('x' || left(p_ticket, 16))::bit(64)::bigint / 1000000::double precision);
END;
$function$;

COMMENT ON FUNCTION guard.read_ticket(text) IS
'Internal: returns the time at which a ticket was issued. Raises IK017.';

-- Locks: the key's row until the transaction ends.
CREATE OR REPLACE FUNCTION guard.record_claim(
    p_scope         text,
    p_key           text,
    p_ticket        text,
    p_target        text,
    p_request_hash  bytea,
    p_has_effects   boolean DEFAULT true,
    p_previous_hash bytea DEFAULT NULL,
    p_lease_seconds double precision DEFAULT 60,
    p_ttl_seconds   double precision DEFAULT 86400,
    OUT ok          boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_claim guard.result;
BEGIN
    v_claim := guard.claim_ticket(p_scope, p_key, p_ticket, p_target, p_request_hash, p_previous_hash, p_lease_seconds, p_ttl_seconds);
    ok := CASE WHEN v_claim.fence IS NULL THEN false
               WHEN NOT p_has_effects THEN guard.hold(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence)
               ELSE guard.record_commit(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence::text) END;
END;
$function$;

COMMENT ON FUNCTION guard.record_claim(text, text, text, text, bytea, boolean, bytea, double precision, double precision) IS
'Writes the claim of enter_request as an unfinished row. Call it just before a commit that does not store the response. After
that commit, a failure or crash leaves the key in doubt. With p_has_effects = false it only holds the key, as hold_request does.
Returns false if another attempt has the key: roll back in that case. The request still ends with store_request.
Raises IK001 to IK006 and IK017 for invalid arguments, and 55P03 after waiting 2 s for a lock.';

-- Decides a request's outcome when another session holds the advisory locks on its key (see lock_key). The request is
-- not always refused, because the other session might just be replaying a stored response. If the key has an unexpired
-- row, that row determines the outcome: replay, conflict or mismatch.
-- Locks: the same as lock_key.
CREATE OR REPLACE FUNCTION guard.refuse_locked_key(
    p_scope         text,
    p_key           text,
    p_target        text,
    p_request_hash  bytea,
    p_previous_hash bytea
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_row    guard.idempotency_keys;
    v_same   boolean;
    v_result guard.result;
BEGIN
    -- First ask whether the session that holds the locks is running the same request, and then read the key's row. In
    -- this order, the read finds the row even if that session commits and releases its locks between the two steps.
    v_same := guard.lock_key(p_scope, p_key, p_target, p_request_hash, 1, v_now, 'compare');
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    IF FOUND THEN
        v_result := guard.classify_key(
            v_row, guard.request_path(p_target), p_request_hash, p_previous_hash, v_now, NULL);
    END IF;
    IF v_result.outcome = 'replay' THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
    ELSE
        v_result.outcome := CASE WHEN v_result.outcome IN ('conflict', 'lapsed') THEN 'conflict'
                                 WHEN v_result.outcome = 'mismatch' THEN 'mismatch'
                                 WHEN v_same THEN 'conflict' ELSE 'mismatch' END;
        v_result.recovered := false;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.refuse_locked_key(text, text, text, bytea, bytea) IS
'Internal: returns replay, conflict or mismatch for a key that lock_key could not lock.';

-- Ends a request that began with enter_request.
-- Locks: the key's row. If another attempt has stored its response but not yet committed, this call waits for it.
CREATE OR REPLACE FUNCTION guard.store_request(
    p_scope         text,
    p_key           text,
    p_ticket        text,
    p_target        text,
    p_request_hash  bytea,
    p_status        int,
    p_headers       text,
    p_body          bytea,
    p_result        text DEFAULT 'by_status',
    p_transaction   text DEFAULT 'open',
    p_store_408     boolean DEFAULT false,
    p_previous_hash bytea DEFAULT NULL,
    p_lease_seconds double precision DEFAULT 60,
    p_ttl_seconds   double precision DEFAULT 86400,
    OUT outcome     text,
    OUT status      int,
    OUT headers     text,
    OUT body        bytea
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_schema  text := CASE WHEN octet_length(p_ticket) > 32 THEN convert_from(decode(substr(p_ticket, 35), 'hex'), 'UTF8') END;
    v_state   text := p_transaction;
    v_token   bytea;
    v_claim   guard.result;
BEGIN
    IF guard.classify_result(p_result, p_status, p_store_408) = 'failure'
        AND NOT guard.lock_key(p_scope, p_key, p_target, p_request_hash, p_lease_seconds, v_now, 'share')
    THEN
        -- This attempt has failed, and its advisory locks on the key have been released or have lapsed. A retry has
        -- locked the key since, and may still succeed. Claiming the key to store the failure would shut that retry
        -- out. So store the failure only if no new claim is needed, because this attempt has already written the key's
        -- row. The row then has this attempt's claim token.
        v_token := decode(left(p_ticket, 32), 'hex');
        SELECT k.fence INTO v_claim.fence
          FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key AND k.claim_token = v_token;
        v_state := CASE p_transaction WHEN 'none' THEN 'ended' ELSE p_transaction END;
    ELSE
        v_claim := guard.claim_ticket(p_scope, p_key, p_ticket, p_target, p_request_hash, p_previous_hash, p_lease_seconds, p_ttl_seconds);
    END IF;
    -- v_claim.fence is null if this attempt does not own the key's row. Pass 0 then, which is never a valid fencing
    -- token, so that close_request treats the key as taken over by another attempt.
    SELECT c.outcome, c.status, c.headers, c.body INTO outcome, status, headers, body
      FROM guard.close_request(
               p_scope => p_scope, p_key => p_key, p_fence => coalesce(v_claim.fence, 0)::text, p_recovered => v_claim.recovered IS TRUE,
               p_target => p_target, p_request_hash => p_request_hash, p_status => p_status, p_headers => p_headers, p_body => p_body,
               p_result => p_result, p_transaction => v_state, p_store_408 => p_store_408, p_ttl_seconds => p_ttl_seconds,
               p_schema => v_schema) AS c;
END;
$function$;

COMMENT ON FUNCTION guard.store_request(text, text, text, text, bytea, int, text, bytea, text, text, boolean, bytea, double precision, double precision) IS
'Ends a request that enter_request claimed, and takes the same request, lease and TTL. It is safe to repeat, on any connection.
p_result and the outcomes are those of close_request. p_transaction is one of:
  open        The handler succeeded, and its rows are in this transaction. Commit only if the outcome is completed.
  committing  The same, but any other outcome raises IK019. COMMIT can therefore be sent without waiting for the result.
  ended       The handler''s rows are rolled back. Roll back to the savepoint, which keeps duplicates out, then call this and commit.
  none        The same, for a handler that did its work outside the transaction. An error is treated as unknown.
If open does not complete, or if a call or its commit fails, roll back and call again with ended (or none) in a new transaction.
That call also returns completed if a commit that seemed lost went through.
Raises the errors of enter_request and close_request, IK017 for an invalid ticket, and 55P03 after waiting 2 s for a lock.';

-- De-duplicates a webhook, queue message or job inside the caller's transaction.
-- Locks: the key's row, if the result is true. A concurrent duplicate then waits until the caller's transaction ends.
CREATE OR REPLACE FUNCTION guard.once(p_scope text, p_key text, p_ttl interval DEFAULT '1095 days')
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_claim guard.result;
BEGIN
    v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => 'once', p_request_hash => sha256(''),
                           p_lease => interval '1 second', p_ttl => p_ttl, p_recovers => true);
    IF v_claim.outcome = 'replay' THEN
        RETURN false;
    END IF;
    -- The key was not claimed by guard.once, but by other work such as a request. Raise an error, because returning
    -- false would make the caller drop a message that was never processed.
    IF v_claim.outcome <> 'claimed' OR v_claim.recovered THEN
        RAISE EXCEPTION 'this key belongs to a request: give once a scope of its own' USING ERRCODE = 'IK015';
    END IF;
    PERFORM guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence,
                           p_status => 204, p_headers => NULL, p_body => NULL);
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION guard.once(text, text, interval) IS
'True the first time a key is seen, false for a duplicate within p_ttl: three years by default, and 1 second to 3650
days. Call it in the transaction that does the work: a rollback forgets the key.
Raises IK001, IK002, IK006, and IK015 if a request uses the key.';

-- The console stores its forms and logouts as keys, which are not the application's. An unfinished one stays in the
-- lists, because guard.stats counts it as held or in doubt.
CREATE OR REPLACE FUNCTION guard.build_console_filter()
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN $$(k.response_status IS NULL OR k.scope NOT IN ('console/form', 'console/logout'))$$;
END;
$function$;

COMMENT ON FUNCTION guard.build_console_filter() IS
'Internal: the condition that a key k is not a completed key of the console.';

-- A search derives the downstream key of every row that it reads. This copy of guard.downstream_key's formula spares it
-- two function calls for each.
CREATE OR REPLACE FUNCTION guard.build_downstream_key()
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN $$CASE WHEN k.sent IS NOT NULL THEN k.sent WHEN starts_with(k.scope, 'proxy/')
        THEN guard.sent_downstream_key(k.scope, k.key, k.request_path, k.request_hash)
        ELSE overlay(overlay(left(encode(sha256(
            convert_to(ARRAY[k.scope, k.key, k.request_path]::text, 'UTF8') || k.request_hash), 'hex'), 32)
            PLACING '8' FROM 13) PLACING '8' FROM 17)::uuid::text END$$;
END;
$function$;

COMMENT ON FUNCTION guard.build_downstream_key() IS
'Internal: an expression for sent_downstream_key of a key k, unless k.sent already has it.';

CREATE OR REPLACE FUNCTION guard.build_reference_search(p_text text, p_steps text[])
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_letters   CONSTANT text := '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
    v_reference text := upper(p_text COLLATE "C");
BEGIN
    IF v_reference !~ ('^[' || c_letters || ']{20}$') THEN
        RETURN NULL;
    END IF;
    -- Calling guard.reference is slow, so the reference's first character rules out most keys beforehand.
    RETURN (SELECT string_agg(format(
                $$CASE WHEN get_byte(sha256(convert_to(%1$s || ':' || %2$L, 'UTF8')), 0) %% 32 = %3$s
                       THEN guard.reference(%1$s, %2$L) = %4$L END$$,
                guard.build_downstream_key(), s.step, strpos(c_letters, left(v_reference, 1)) - 1, v_reference), ' OR ')
              FROM unnest(p_steps) AS s (step)
             WHERE s.step <> '');
END;
$function$;

COMMENT ON FUNCTION guard.build_reference_search(text, text[]) IS
'Internal: the condition that a text is the reference of a key k for one of the steps, or null if it is no reference.';

-- It matches what the proxy's route of that spelling guards: in any case, with or without a trailing slash, and with
-- any character percent-encoded.
CREATE OR REPLACE FUNCTION guard.build_route_pattern(p_route text)
RETURNS text
LANGUAGE plpgsql
STABLE
STRICT
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    -- A variable, whose regular expression may have braces itself, or else one character.
    c_part    CONSTANT text := '[{][^{}:]+(:(([^{}]|[{][^{}]*[}])+)|)[}]|(.)';
    v_pattern text := CASE WHEN starts_with(p_route, '/') THEN '^.* ' ELSE '^' END;
    v_part    text[];
BEGIN
    IF char_length(p_route) > 2048 THEN
        RAISE EXCEPTION 'p_route must have at most 2048 characters' USING ERRCODE = 'IK014';
    END IF;
    FOR v_part IN SELECT regexp_matches(regexp_replace(p_route, '/$', ''), c_part, 'g') LOOP
        v_pattern := v_pattern || '(' || CASE
            WHEN v_part[4] IS NULL THEN coalesce(v_part[2], '[^/]+')
            WHEN v_part[4] = '*' THEN '.*'
            ELSE CASE WHEN v_part[4] COLLATE "C" ~ '[!-~]' AND v_part[4] COLLATE "C" !~ '[0-9A-Za-z]' THEN chr(92)
                      ELSE '' END || v_part[4] || '|'
                 || regexp_replace(encode(convert_to(v_part[4], 'UTF8'), 'hex'), '..', '%' || chr(92) || '&', 'g')
            END || ')';
    END LOOP;
    v_pattern := v_pattern || '(/|)$';
    PERFORM '' ~* v_pattern;
    RETURN v_pattern;
EXCEPTION WHEN invalid_regular_expression THEN
    RAISE EXCEPTION 'p_route has a regular expression that PostgreSQL cannot read: write {name} or * in its place'
        USING ERRCODE = 'IK014';
END;
$function$;

COMMENT ON FUNCTION guard.build_route_pattern(text) IS
'Internal: the regular expression, to be matched in any case, for the requests of a route.';

CREATE OR REPLACE FUNCTION guard.build_search(p_text text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_values jsonb := jsonb_build_array(p_text);
    v_pair   text[] := regexp_match(p_text, '^([A-Za-z0-9_-]+): +(.+)$');
    v_where  text;
BEGIN
    IF p_text ~ '^(-|)(0|[1-9][0-9]{0,39})([.][0-9]{1,20}|)$' THEN
        v_values := v_values || to_jsonb(p_text::numeric);
    END IF;
    -- A scope of several parts is a JSON array. It is compared as text, because any scope may begin with a bracket.
    v_where := format($$k.scope = %1$L OR k.key = %1$L OR starts_with(k.scope, '["') AND strpos(k.scope, %2$L) > 0
                        OR jsonb_path_match(k.note, '$.** == $wanted[*]', %3$L)$$,
                      p_text, to_json(p_text), jsonb_build_object('wanted', v_values));
    IF replace(p_text, '-', '') ~* '^[0-9a-f]{12}8[0-9a-f]{19}$' THEN -- a UUID of version 8
        RETURN v_where || format(' OR %s = %L', guard.build_downstream_key(), replace(p_text, '-', '')::uuid);
    END IF;

    -- The proxy's scope ends with a hash of a header's name and value, or of a JWT's issuer and subject.
    IF v_pair IS NULL THEN
        v_pair := coalesce(regexp_match(p_text, '^([^ ]+) (.+)$'), ARRAY['', p_text]);
    ELSE
        v_pair[1] := initcap(v_pair[1] COLLATE "C");
    END IF;
    RETURN v_where || format($$ OR starts_with(k.scope, 'proxy/') AND right(k.scope, 64) = %L$$, encode(sha256(
        convert_to(concat(octet_length(v_pair[1]), ':', v_pair[1], octet_length(v_pair[2]), ':', v_pair[2]), 'UTF8')
    ), 'hex'));
END;
$function$;

COMMENT ON FUNCTION guard.build_search(text) IS
'Internal: the condition on a key k with which operator_search searches for a text.';

CREATE OR REPLACE FUNCTION guard.check_operator(p_actor text, p_reason text)
RETURNS void
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    IF p_reason IS NULL OR char_length(btrim(p_reason)) NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_reason must say why, in 1 to 1000 characters' USING ERRCODE = 'IK014';
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.check_operator(text, text) IS
'Internal: raises IK014 unless the name and the reason fit the operators'' log.';

-- The header of guard.stats explains why enable_bitmapscan is off.
CREATE OR REPLACE FUNCTION guard.count_doubts(
    OUT without_note       bigint,
    OUT without_note_since timestamptz,
    OUT notes_overdue      bigint,
    OUT dropped            bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    SELECT count(*), min(k.created_at) INTO without_note, without_note_since
      FROM guard.idempotency_keys AS k
      LEFT JOIN guard.renewals AS r
        ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
     WHERE k.response_status IS NULL AND k.note IS NULL
       AND (greatest(k.lease_until, r.lease_until) <= v_now OR k.locked_at > k.created_at);
    notes_overdue := guard.count_overdue_notes(NULL);
    SELECT count(*) INTO dropped FROM guard.dropped_doubts AS d;
END;
$function$;

COMMENT ON FUNCTION guard.count_doubts() IS
'Counts the doubt that needs a person. without_note counts the keys in doubt that no reconciler will settle, even
while a retry holds them, and without_note_since is their earliest first attempt. notes_overdue counts the keys that
no reconciler has fetched for 15 minutes, or whose verdict has been possible for two hours. dropped counts the records
of doubt that no key shows any more.';

CREATE OR REPLACE FUNCTION guard.inspect(p_scope text, p_key text)
RETURNS TABLE (
    scope            text,
    key              text,
    state            text,
    request_path     text,
    request_hash     bytea,
    fence            bigint,
    response_status  int,
    response_headers jsonb,
    response_bytes   int,
    locked_at        timestamptz,
    lease_until      timestamptz,
    completed_at     timestamptz,
    created_at       timestamptz,
    expires_at       timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY
    SELECT k.scope, k.key,
           guard.state(p_completed_at => k.completed_at, p_lease_until => greatest(k.lease_until, r.lease_until),
                       p_expires_at => CASE WHEN k.note IS NULL THEN k.expires_at ELSE 'infinity' END, p_now => v_now),
           k.request_path, k.request_hash, k.fence, k.response_status, k.response_headers,
           octet_length(k.response_body), k.locked_at, greatest(k.lease_until, r.lease_until),
           k.completed_at, k.created_at, k.expires_at
      FROM guard.idempotency_keys AS k
      LEFT JOIN guard.renewals AS r ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
     WHERE k.scope = p_scope AND k.key = p_key;
END;
$function$;

COMMENT ON FUNCTION guard.inspect(text, text) IS
'Returns one key without its stored body, or no row. The state is held (an attempt is running), in_doubt (the lease ended
without a response), completed, or expired (completed and past its TTL).';

CREATE OR REPLACE FUNCTION guard.operator_describe(p_scope text, p_key text)
RETURNS TABLE (downstream_key text, note jsonb, verdict text, deadline timestamptz)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
ROWS 1
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    IF FOUND THEN
        RETURN QUERY
        SELECT guard.sent_downstream_key(p_scope, p_key, v_row.request_path, v_row.request_hash),
               v_row.note, v_row.verdict, v_row.deadline;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.operator_describe(text, text) IS
'Returns what inspect omits, or no row: the downstream key that the handler got, and the note, verdict and deadline.';

-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.operator_erase_note(p_scope text, p_key text, p_actor text, p_reason text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_row guard.idempotency_keys;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    PERFORM guard.check_operator(p_actor, p_reason);
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key FOR UPDATE;
    UPDATE guard.operator_log AS l SET note = NULL WHERE l.scope = p_scope AND l.key = p_key AND l.note IS NOT NULL;
    IF NOT FOUND AND v_row.note IS NULL THEN
        RETURN false;
    END IF;
    IF v_row.key IS NULL THEN -- the key was released
        SELECT max(l.fence) INTO v_row.fence FROM guard.operator_log AS l WHERE l.scope = p_scope AND l.key = p_key;
    END IF;
    IF guard.is_held(p_scope, p_key) THEN
        RAISE EXCEPTION 'an attempt is running; erase the note when it has ended' USING ERRCODE = 'IK014';
    END IF;
    -- The note kept retries from running, and has_effects now does. The log needs a fencing token of its own.
    UPDATE guard.idempotency_keys AS k
       SET note = NULL, has_effects = true, fence = k.fence + 1, claim_token = NULL
     WHERE k.scope = p_scope AND k.key = p_key;
    INSERT INTO guard.operator_log AS l (scope, key, fence, action, actor, reason, forced, at)
    VALUES (p_scope, p_key, v_row.fence + 1, 'erase_note', btrim(p_actor), btrim(p_reason), false, v_now);
    IF v_row.note IS NOT NULL THEN
        RAISE WARNING 'this key had a note, and will no longer be reconciled';
    END IF;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION guard.operator_erase_note(text, text, text, text) IS
'Deletes a key''s note, also if the key was released, and records p_actor and p_reason in guard.operator_log. The key is
then no longer reconciled. Returns false if there is no note.
Raises IK001, IK002 and IK014 for invalid arguments, and IK014 while an attempt holds the key.';

CREATE OR REPLACE FUNCTION guard.operator_find(
    p_text   text DEFAULT NULL,
    p_state  text DEFAULT NULL,
    p_scope  text DEFAULT NULL,
    p_prefix text DEFAULT NULL,
    p_route  text DEFAULT NULL,
    p_status text DEFAULT NULL,
    p_from   timestamptz DEFAULT NULL,
    p_until  timestamptz DEFAULT NULL,
    p_limit  int DEFAULT 100
)
RETURNS TABLE (
    scope           text,
    key             text,
    state           text,
    request_path    text,
    fence           bigint,
    response_status int,
    created_at      timestamptz,
    lease_until     timestamptz,
    completed_at    timestamptz,
    expires_at      timestamptz,
    downstream_key  text,
    note            jsonb,
    verdict         text,
    deadline        timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT s.scope, s.key, s.state, s.request_path, s.fence, s.response_status, s.created_at, s.lease_until,
           s.completed_at, s.expires_at, s.downstream_key, s.note, s.verdict, s.deadline
      FROM guard.operator_search(p_text, p_state, p_scope, p_prefix, p_route, p_status, p_from, p_until, p_limit) AS s;
END;
$function$;

COMMENT ON FUNCTION guard.operator_find(text, text, text, text, text, text, timestamptz, timestamptz, int) IS
'The same as operator_search, without p_steps and without the operator''s name and reason.';

-- Deletes a completed key, or all completed keys of a scope, for an operator.
-- Locks: the rows that it deletes. If another transaction has changed one of them, this call waits for it to end.
CREATE OR REPLACE FUNCTION guard.operator_forget(
    p_scope        text,
    p_key          text,
    p_actor        text,
    p_reason       text,
    p_whole_scope  boolean DEFAULT false,
    OUT forgotten  bigint,
    OUT unfinished bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_row  guard.idempotency_keys;
    v_sent text;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    -- Deleting every key of a scope needs p_whole_scope. A null p_key is not enough, because an
    -- unset variable in a script also arrives as null.
    IF p_whole_scope AND p_key IS NOT NULL THEN
        RAISE EXCEPTION 'p_key must be null if p_whole_scope is set' USING ERRCODE = 'IK014';
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => CASE WHEN p_whole_scope THEN '*' ELSE p_key END, p_fence => 0);
    PERFORM guard.check_operator(p_actor, p_reason);

    IF EXISTS (SELECT 1 FROM guard.idempotency_keys AS k
                WHERE k.scope = p_scope AND (p_key IS NULL OR k.key = p_key) AND k.completed_at IS NOT NULL AND k.note IS NOT NULL)
    THEN
        RAISE WARNING 'a forgotten key had a note, and will no longer be reconciled';
    END IF;
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    v_sent := guard.sent_downstream_key(p_scope, p_key, v_row.request_path, v_row.request_hash);
    -- Log each deletion under the key's fencing token plus one. The token itself is already in operator_log if an
    -- operator resolved the key earlier.
    WITH deleted AS (
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND (p_key IS NULL OR k.key = p_key AND k.fence = v_row.fence)
           AND k.completed_at IS NOT NULL
        RETURNING k.scope, k.key, k.fence
    )
    INSERT INTO guard.operator_log AS l (
        scope, key, fence, action, actor, reason, forced, at, request_path, downstream_key, first_attempt_at)
    SELECT d.scope, d.key, d.fence + 1, 'forget', btrim(p_actor), btrim(p_reason), false, statement_timestamp(),
           split_part(v_row.request_path, chr(63), 1), v_sent, v_row.created_at
      FROM deleted AS d;
    GET DIAGNOSTICS forgotten = ROW_COUNT;
    -- Forgetting a whole scope is how a user's data is erased, so nothing of the user's requests may stay.
    IF p_whole_scope THEN
        UPDATE guard.operator_log AS l SET request_path = NULL, request_hash = NULL, downstream_key = NULL, note = NULL
         WHERE l.scope = p_scope AND l.request_path IS NOT NULL;
    END IF;

    SELECT count(*) INTO unfinished
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND (p_key IS NULL OR k.key = p_key);
END;
$function$;

COMMENT ON FUNCTION guard.operator_forget(text, text, text, text, boolean) IS
'Deletes a completed key and its stored response, so that a retry does the work again. With p_whole_scope and a null p_key, it
deletes every completed key of the scope. Each deleted key is recorded in guard.operator_log with p_actor and p_reason.
forgotten counts them. unfinished counts the keys that stay because they are running or in doubt; see operator_take.
Raises IK001, IK002 and IK014 for invalid arguments.';

CREATE OR REPLACE FUNCTION guard.operator_history(p_scope text, p_key text)
RETURNS TABLE (
    at     timestamptz,
    action text,
    actor  text,
    reason text,
    forced boolean,
    fence  bigint
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT l.at, l.action, l.actor, l.reason, l.forced, l.fence
      FROM guard.operator_log AS l
     WHERE l.scope = p_scope AND l.key = p_key
     ORDER BY l.fence;
END;
$function$;

COMMENT ON FUNCTION guard.operator_history(text, text) IS
'Lists which operators took this key over or forgot it, when and why, oldest first. The entries outlive the key.';

-- Lists keys for an operator. To be fast, it needs the indexes whose definitions are in guard.missing_indexes. The
-- header of guard.stats explains why enable_bitmapscan is off.
CREATE OR REPLACE FUNCTION guard.operator_list(
    p_scope      text DEFAULT NULL,
    p_prefix     text DEFAULT NULL,
    p_state      text DEFAULT NULL,
    p_older_than interval DEFAULT NULL,
    p_limit      int DEFAULT 100
)
RETURNS TABLE (
    scope           text,
    key             text,
    state           text,
    request_path    text,
    fence           bigint,
    response_status int,
    created_at      timestamptz,
    lease_until     timestamptz,
    completed_at    timestamptz,
    expires_at      timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_bitmapscan = off
AS $function$
-- The query is dynamic, so that each combination of filters gets its own plan.
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off
DECLARE
    -- If fewer keys than this match the scope and prefix, they are all read and sorted. Otherwise matches are common
    -- enough that a scan from the newest key backwards finds them quickly.
    c_few   CONSTANT int := 10000;
    v_now   timestamptz := clock_timestamp();
    v_where text := 'true';
    v_few   text;
    v_count bigint;
BEGIN
    IF p_state NOT IN ('held', 'in_doubt', 'completed', 'expired') THEN
        RAISE EXCEPTION 'p_state must be held, in_doubt, completed or expired, or null for all' USING ERRCODE = 'IK014';
    END IF;
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 100000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 100000' USING ERRCODE = 'IK014';
    END IF;
    IF p_scope IS NOT NULL THEN
        v_where := v_where || format(' AND k.scope COLLATE "POSIX" = %L', p_scope);
    ELSE
        v_where := v_where || ' AND ' || guard.build_console_filter();
    END IF;
    IF p_older_than IS NOT NULL THEN
        v_where := v_where || format(' AND k.created_at <= %L', v_now - p_older_than);
    END IF;
    -- These conditions repeat those of guard.state, in a form that can use an index.
    v_where := v_where || CASE p_state
        WHEN 'held' THEN format(' AND k.response_status IS NULL AND greatest(k.lease_until, r.lease_until) > %L', v_now)
        WHEN 'in_doubt' THEN format(' AND k.response_status IS NULL AND greatest(k.lease_until, r.lease_until) <= %L', v_now)
        WHEN 'completed' THEN format(' AND k.completed_at IS NOT NULL AND (k.expires_at > %L OR k.note IS NOT NULL)', v_now)
        WHEN 'expired' THEN format(' AND k.response_status IS NOT NULL AND k.expires_at <= %L AND k.note IS NULL', v_now)
        ELSE '' END;
    IF p_prefix <> '' THEN
        -- k.key || '' cannot use an index. With plain k.key, the planner might scan the whole primary key index to
        -- find the prefix.
        v_where := v_where || format($$ AND starts_with(k.key || '', %L)$$, p_prefix);
    END IF;
    IF guard.is_distributed() THEN
        -- Skip the recursive query below, which Citus cannot run across shards.
        --
        -- The scope filter above uses COLLATE, which keeps Citus from picking a single shard. So if a scope is given,
        -- add a plain k.scope = ... too. Citus then reads only that scope's shard.
        v_where := v_where || coalesce(' AND k.scope = ' || quote_literal(p_scope), '');
    ELSIF p_scope IS NOT NULL OR p_prefix <> '' THEN
        -- The primary key is (scope, key), so keys with the same prefix are adjacent only within a scope. Search the
        -- scopes one by one.
        v_few := format($query$
            WITH RECURSIVE scopes (scope) AS (
                SELECT coalesce(%1$L, (SELECT min(k.scope) FROM guard.idempotency_keys AS k))
                UNION ALL
                SELECT (SELECT min(k.scope) FROM guard.idempotency_keys AS k WHERE k.scope > s.scope)
                  FROM scopes AS s
                 WHERE s.scope IS NOT NULL AND %1$L IS NULL)
            SELECT k.*
              FROM scopes AS s,
                   LATERAL (SELECT k.{columns} FROM guard.idempotency_keys AS k
                             WHERE k.scope = s.scope AND starts_with(k.key, %2$L) OFFSET 0) AS k
            $query$, p_scope, coalesce(p_prefix, ''));
        EXECUTE format('SELECT count(*) FROM (%s LIMIT %s) AS f', replace(v_few, '{columns}', 'key'), c_few) INTO v_count;
        v_few := replace(v_few, '{columns}', '*');
    END IF;

    RETURN QUERY EXECUTE format($query$
        SELECT k.scope, k.key,
               guard.state(p_completed_at => k.completed_at, p_lease_until => k.held_until,
                           p_expires_at => CASE WHEN k.note IS NULL THEN k.expires_at ELSE 'infinity' END, p_now => %L),
               k.request_path, k.fence, k.response_status, k.created_at, k.held_until, k.completed_at, k.expires_at
          FROM (SELECT k.*, greatest(k.lease_until, r.lease_until) AS held_until
                  FROM %s AS k
                  LEFT JOIN guard.renewals AS r
                    ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
                 WHERE %s ORDER BY %s LIMIT %s) AS k
         ORDER BY k.created_at DESC, k.scope, k.key
        $query$, v_now, CASE WHEN v_count < c_few THEN '(' || v_few || ')' ELSE 'guard.idempotency_keys' END, v_where,
        CASE p_state WHEN 'expired' THEN 'k.expires_at DESC' ELSE 'k.created_at DESC, k.scope, k.key' END, p_limit);
END;
$function$;

COMMENT ON FUNCTION guard.operator_list(text, text, text, interval, int) IS
'Lists the newest p_limit keys (1 to 100000) for an operator. It filters by scope, key prefix, state (held, in_doubt, completed
or expired) and minimum age; a null filter matches every key. For the state expired, it returns the keys that expired last.
The completed keys of the console need their p_scope. Raises IK014 for invalid arguments.';

-- No index serves p_text, p_route or p_status, because every claim would pay for it. p_scope, the times and the states
-- of unfinished work do use indexes. The header of guard.stats explains why enable_bitmapscan is off.
CREATE OR REPLACE FUNCTION guard.operator_search(
    p_text   text DEFAULT NULL,
    p_state  text DEFAULT NULL,
    p_scope  text DEFAULT NULL,
    p_prefix text DEFAULT NULL,
    p_route  text DEFAULT NULL,
    p_status text DEFAULT NULL,
    p_from   timestamptz DEFAULT NULL,
    p_until  timestamptz DEFAULT NULL,
    p_limit  int DEFAULT 100,
    p_steps  text[] DEFAULT '{charge,refund}'
)
RETURNS TABLE (
    scope           text,
    key             text,
    state           text,
    request_path    text,
    fence           bigint,
    response_status int,
    created_at      timestamptz,
    lease_until     timestamptz,
    completed_at    timestamptz,
    expires_at      timestamptz,
    downstream_key  text,
    note            jsonb,
    verdict         text,
    deadline        timestamptz,
    actor           text,
    reason          text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
-- The query is dynamic, so that each combination of filters gets its own plan. Every argument in it is quoted.
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off, security_warnings = off
DECLARE
    c_keys CONSTANT text := $$
        SELECT k.scope, k.key, NULL::text, k.request_path, k.request_hash, k.fence, k.response_status, k.created_at,
               greatest(k.lease_until, r.lease_until), k.completed_at, k.expires_at, k.note, k.verdict, k.deadline,
               NULL::text, NULL::text, NULL::text
          FROM guard.idempotency_keys AS k
          LEFT JOIN guard.renewals AS r
            ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)$$;
    c_dropped CONSTANT text := $$
        SELECT d.scope, d.key, 'dropped'::text, d.request_path, d.request_hash, d.fence, NULL::int, d.first_attempt_at,
               d.dropped_at, NULL::timestamptz, d.dropped_at, NULL::jsonb, d.reason, NULL::timestamptz,
               NULL::text, NULL::text, NULL::text
          FROM guard.dropped_doubts AS d$$;
    c_released CONSTANT text := $$
        SELECT l.scope, l.key, CASE WHEN l.action = 'release' THEN 'released' ELSE 'forgotten' END,
               coalesce(l.request_path, ''), l.request_hash, l.fence, NULL::int, coalesce(l.first_attempt_at, l.at),
               l.at, NULL::timestamptz, l.at, l.note, NULL::text, NULL::timestamptz, l.actor, l.reason, l.downstream_key
          FROM guard.operator_log AS l
         WHERE l.action IN ('release', 'forget')$$;
    v_now   timestamptz := clock_timestamp();
    v_where text;
    v_parts text;
    v_count int := 0;
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 100000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 100000' USING ERRCODE = 'IK014';
    END IF;
    IF p_status !~* '^[1-5]([0-9][0-9]|xx)$' THEN
        RAISE EXCEPTION 'p_status must be a status such as 500, or a class such as 5xx' USING ERRCODE = 'IK014';
    END IF;
    -- A null argument makes its condition null, which concat_ws leaves out. A query string begins at chr(63).
    v_where := concat_ws(' AND ', 'true',
        CASE WHEN p_text <> '' THEN
            '(' || concat_ws(' OR ', guard.build_search(p_text), guard.build_reference_search(p_text, p_steps)) || ')'
        END,
        coalesce('k.scope = ' || quote_literal(p_scope), guard.build_console_filter()),
        'starts_with(k.key, ' || quote_literal(p_prefix) || ')',
        'split_part(k.request_path, chr(63), 1) ~* ' || quote_literal(guard.build_route_pattern(p_route)),
        'k.response_status::text LIKE ' || quote_literal(translate(p_status, 'xX', '__')),
        'k.created_at >= ' || quote_literal(p_from),
        'k.created_at < ' || quote_literal(p_until));

    -- The conditions repeat those of guard.state, in a form that can use an index. OFFSET 0 makes the planner read the
    -- few keys of a partial index, instead of all keys from the newest on.
    SELECT string_agg(format($$
               (SELECT *
                  FROM (SELECT *
                          FROM (%s) AS k (scope, key, state, request_path, request_hash, fence, response_status,
                                          created_at, lease_until, completed_at, expires_at, note, verdict, deadline,
                                          actor, reason, sent)
                         WHERE %s AND %s %s) AS k
                 ORDER BY k.created_at DESC LIMIT %s)$$,
               s.source, v_where, format(s.condition, v_now), CASE WHEN s.is_few THEN 'OFFSET 0' END,
               -- The loop below may skip some released rows.
               CASE WHEN s.source = c_released THEN p_limit + 100 ELSE p_limit END), ' UNION ALL ')
      INTO v_parts
      FROM (VALUES
               (ARRAY[''], c_keys, false, 'true'),
               (ARRAY['held'], c_keys, false, 'k.response_status IS NULL AND k.lease_until > %L'),
               (ARRAY['in_doubt', 'unsettled'], c_keys, false, 'k.response_status IS NULL AND k.lease_until <= %L'),
               (ARRAY['unsettled'], c_keys, true,
                'k.note IS NOT NULL AND k.verdict IS NULL AND k.completed_at IS NOT NULL'),
               (ARRAY['completed'], c_keys, false,
                'k.completed_at IS NOT NULL AND (k.expires_at > %L OR k.note IS NOT NULL)'),
               (ARRAY['expired'], c_keys, true,
                'k.response_status IS NOT NULL AND k.expires_at <= %L AND k.note IS NULL'),
               (ARRAY['', 'dropped'], c_dropped, false, 'true'),
               (ARRAY['', 'released'], c_released, false, 'true')
           ) AS s (states, source, is_few, condition)
     WHERE coalesce(p_state, '') = ANY (s.states);
    IF v_parts IS NULL THEN
        RAISE EXCEPTION 'p_state must be held, in_doubt, completed, expired, released, unsettled or dropped'
            USING ERRCODE = 'IK014';
    END IF;

    FOR scope, key, state, request_path, fence, response_status, created_at, lease_until, completed_at, expires_at,
        downstream_key, note, verdict, deadline, actor, reason IN EXECUTE format($query$
        SELECT k.scope, k.key,
               coalesce(k.state, guard.state(k.completed_at, k.lease_until,
                                             CASE WHEN k.note IS NULL THEN k.expires_at ELSE 'infinity' END, %L)),
               k.request_path, k.fence, k.response_status, k.created_at, k.lease_until, k.completed_at, k.expires_at,
               %s, k.note, k.verdict, k.deadline, k.actor, k.reason
          FROM (%s) AS k
         ORDER BY k.created_at DESC, k.scope, k.key, k.state NULLS FIRST, k.fence DESC
        $query$, v_now, guard.build_downstream_key(), v_parts)
    LOOP
        -- The log records a release when the key is taken over. If the key is still there, it did not follow.
        IF state = 'released' THEN
            CONTINUE WHEN (SELECT i.created_at FROM guard.inspect(operator_search.scope, operator_search.key) AS i)
                          <= created_at;
        END IF;
        RETURN NEXT;
        v_count := v_count + 1;
        EXIT WHEN v_count = p_limit;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION guard.operator_search(text, text, text, text, text, text, timestamptz, timestamptz, int, text[]) IS
'Finds the newest p_limit keys (1 to 100000), with their downstream keys and notes. A null filter matches every key,
except that the completed keys of the console need their p_scope.
  p_text    A key, a scope or one of its parts, a value in a note, a downstream key, or the reference of one of p_steps.
            For the proxy''s scopes, it is "Header-Name: value", or a JWT''s issuer and subject with a space between.
  p_state   A state of inspect; unsettled (in doubt, or with a note and no verdict); dropped; or released. A dropped row
            records doubt that its key no longer shows, and its verdict is purged, overwritten or covered. A released or
            forgotten row has the operator''s name and reason. In all three, expires_at says when that happened.
  p_route   A path with or without its method, as in the proxy''s routes file. * stands for any text.
  p_status  The stored status, such as 500 or 5xx.
p_from and p_until bound the time of the first attempt. Without them, p_scope or p_state, it may read every key.
Raises IK014 for invalid arguments.';

-- Takes an unfinished key over, so that an operator can release or resolve it.
-- Locks: the key's row, whatever the outcome. If another transaction has changed the row, this call waits for it to
-- end.
CREATE OR REPLACE FUNCTION guard.operator_take(
    p_scope     text,
    p_key       text,
    p_action    text,
    p_actor     text,
    p_reason    text,
    p_force     boolean DEFAULT false,
    p_lease     interval DEFAULT '60 seconds',
    OUT outcome text,
    OUT fence   bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row      guard.idempotency_keys;
    v_released guard.idempotency_keys;
    v_sent     text;
    v_now      timestamptz;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    IF p_action IS NULL OR p_action NOT IN ('release', 'resolve') THEN
        RAISE EXCEPTION 'p_action must be release or resolve' USING ERRCODE = 'IK014';
    END IF;
    PERFORM guard.check_operator(p_actor, p_reason);
    IF p_lease IS NULL OR p_lease <= interval '0' OR p_lease > interval '1 day' THEN
        RAISE EXCEPTION 'p_lease must be longer than 0 and at most 1 day' USING ERRCODE = 'IK005';
    END IF;

    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR UPDATE;
    IF NOT FOUND THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
        outcome := 'gone';
        RETURN;
    END IF;
    IF v_row.completed_at IS NOT NULL THEN
        outcome := 'completed';
        RETURN;
    END IF;
    v_now := clock_timestamp();
    v_row.lease_until := greatest(v_row.lease_until, guard.find_renewal(p_scope, p_key, nullif(v_row.fence, v_row.abandoned_fence)));
    IF v_row.lease_until > v_now AND p_force IS NOT TRUE THEN
        outcome := 'held';
        RETURN;
    END IF;

    IF p_action = 'release' THEN -- the log keeps what operator_search needs to find the key, but no query string
        v_released := v_row;
        v_sent := guard.sent_downstream_key(p_scope, p_key, v_row.request_path, v_row.request_hash);
    END IF;
    IF p_action = 'release' AND v_row.note IS NOT NULL THEN
        RAISE WARNING 'this key had a note, and will no longer be reconciled';
        v_row.note := NULL;
        v_row.has_effects := true; -- in case the operator does not go on to release it
    END IF;

    -- Keep the TTL that the original claim requested.
    UPDATE guard.idempotency_keys AS k
       SET fence = k.fence + 1,
           claim_token = NULL,
           note = v_row.note,
           has_effects = v_row.has_effects,
           locked_at = v_now,
           lease_until = v_now + p_lease,
           expires_at = v_now + greatest(v_row.expires_at - v_row.locked_at, p_lease)
     WHERE k.scope = p_scope AND k.key = p_key
    RETURNING k.fence INTO fence;
    INSERT INTO guard.operator_log AS l (
        scope, key, fence, action, actor, reason, forced, at, request_path, downstream_key, first_attempt_at, note)
    VALUES (p_scope, p_key, fence, p_action, btrim(p_actor), btrim(p_reason), v_row.lease_until > v_now, v_now,
            split_part(v_released.request_path, chr(63), 1), v_sent, v_released.created_at, v_released.note);
    outcome := 'taken';
END;
$function$;

COMMENT ON FUNCTION guard.operator_take(text, text, text, text, text, boolean, interval) IS
'Takes an unfinished key over for an operator, who then calls release, complete or abandon with the returned fence. The
earlier holder''s fencing token becomes stale. The outcome is one of:
  taken      p_action (release or resolve), p_actor and p_reason are recorded in guard.operator_log.
  held       An attempt is running and p_force is not set. Nothing changed.
  completed  The key already has a response. Nothing changed.
  gone       The key does not exist.
The action release moves a note to the log for 90 days, with a warning. After resolve, a key with a note is still
reconciled.
Raises IK001, IK002, IK005 and IK014 for invalid arguments.';

-- Locks: the same as operator_take.
CREATE OR REPLACE FUNCTION guard.operator_take_attempt(
    p_scope     text,
    p_key       text,
    p_fence     bigint,
    p_action    text,
    p_actor     text,
    p_reason    text,
    p_force     boolean DEFAULT false,
    OUT outcome text,
    OUT fence   bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key FOR UPDATE;
    IF NOT FOUND THEN
        outcome := 'gone';
    ELSIF v_row.completed_at IS NULL AND v_row.fence <> p_fence THEN
        outcome := 'stale';
    ELSE
        SELECT t.outcome, t.fence INTO outcome, fence
          FROM guard.operator_take(p_scope, p_key, p_action, p_actor, p_reason, p_force) AS t;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.operator_take_attempt(text, text, bigint, text, text, text, boolean) IS
'The same as operator_take, for the attempt that the operator examined. p_fence is the fence that inspect showed. If another
attempt has run since, the outcome is stale and nothing changes.';

-- The proxy derives its downstream key itself, with another formula than the packages. This function has a copy of it.
CREATE OR REPLACE FUNCTION guard.sent_downstream_key(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea
)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_part  text;
    v_parts text := '';
    v_bytes bytea;
BEGIN
    IF p_scope !~ '^proxy/[^/]+/(header/|jwt/|fixed/|several/|anonymous$)' THEN
        RETURN guard.downstream_key(p_scope, p_key, p_request_path, p_request_hash);
    END IF;
    FOREACH v_part IN ARRAY ARRAY[p_scope, p_key, p_request_path, encode(p_request_hash, 'hex')] LOOP
        v_parts := v_parts || octet_length(v_part)::text || ':' || v_part;
    END LOOP;
    v_bytes := convert_to(encode(sha256(convert_to(v_parts, 'UTF8')), 'hex'), 'UTF8');
    v_bytes := substr(sha256(decode(repeat('00', 16), 'hex') || v_bytes), 1, 16);
    v_bytes := set_byte(v_bytes, 6, 128 + get_byte(v_bytes, 6) % 16); -- the UUID's version
    v_bytes := set_byte(v_bytes, 8, 128 + get_byte(v_bytes, 8) % 64); -- and its variant
    RETURN encode(v_bytes, 'hex')::uuid::text;
END;
$function$;

COMMENT ON FUNCTION guard.sent_downstream_key(text, text, text, bytea) IS
'Internal: the downstream key that a package or the proxy gave to the handler of a request.';

-- Unfinished keys are always counted exactly, through their partial index. Completed keys are counted exactly if the
-- table has at most c_pages pages. In a larger table, at most c_expired expired keys are counted, and the other figures
-- are estimates.
--
-- enable_bitmapscan is off because, between vacuums, the index of unfinished keys has a dead entry for every completed
-- request. A plain index scan marks each such entry as dead and skips it from then on. A bitmap scan would read all
-- their rows on every call.
--
-- enable_sort is off so that the oldest expired key comes from the start of its index. With missing or old statistics,
-- min() would read every expired key.
CREATE OR REPLACE FUNCTION guard.stats()
RETURNS TABLE (
    total                 bigint,
    held                  bigint,
    in_doubt              bigint,
    completed             bigint,
    expired               bigint,
    oldest_expired_at     timestamptz,
    oldest_lease_past_due timestamptz,
    in_doubt_since        timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
AS $function$
DECLARE
    c_pages   CONSTANT int := 4096;
    c_expired CONSTANT int := 20000;
    v_now     timestamptz := clock_timestamp();
    v_pages   bigint := guard.table_pages();
    v_density float8;
BEGIN
    SELECT count(*) FILTER (WHERE k.lease_until > v_now),
           count(*) FILTER (WHERE k.lease_until <= v_now),
           min(k.lease_until) FILTER (WHERE k.lease_until <= v_now),
           -- in_doubt_since also covers a key that was taken over, while its new attempt runs.
           min(k.created_at) FILTER (WHERE k.lease_until <= v_now OR k.locked_at > k.created_at)
      INTO held, in_doubt, oldest_lease_past_due, in_doubt_since
      FROM (SELECT k.created_at, k.locked_at, greatest(k.lease_until, r.lease_until) AS lease_until
              FROM guard.idempotency_keys AS k
              LEFT JOIN guard.renewals AS r
                ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
             WHERE k.response_status IS NULL) AS k;

    SELECT k.expires_at INTO oldest_expired_at
      FROM guard.idempotency_keys AS k
     WHERE k.response_status IS NOT NULL AND k.expires_at <= v_now AND k.note IS NULL
     ORDER BY k.expires_at LIMIT 1;

    -- Keys per page at the last VACUUM or ANALYZE; null before the first one.
    SELECT c.reltuples / c.relpages INTO v_density
      FROM pg_class AS c
     WHERE c.oid = 'guard.idempotency_keys'::regclass AND c.relpages > 0 AND c.reltuples > 0;
    IF v_pages > c_pages AND v_density IS NULL THEN
        SELECT count(*)::float8 / c_pages INTO v_density
          FROM guard.idempotency_keys TABLESAMPLE SYSTEM (100.0 * c_pages / v_pages);
    END IF;
    IF v_pages <= c_pages THEN
        SELECT count(*) FILTER (WHERE k.expires_at > v_now OR k.note IS NOT NULL),
               count(*) FILTER (WHERE k.expires_at <= v_now AND k.note IS NULL)
          INTO completed, expired
          FROM guard.idempotency_keys AS k
         WHERE k.completed_at IS NOT NULL;
    ELSE
        SELECT count(*) INTO expired
          FROM (SELECT 1 FROM guard.idempotency_keys AS k
                 WHERE k.response_status IS NOT NULL AND k.expires_at <= v_now AND k.note IS NULL
                 LIMIT c_expired) AS e;
        IF expired = c_expired THEN
            SELECT greatest(expired, (v_pages * v_density * count(*) FILTER (WHERE b.bound <= v_now) / greatest(count(*), 1))::bigint)
              INTO expired
              FROM pg_stats AS s,
                   unnest(s.histogram_bounds::text::timestamptz[]) AS b (bound)
             WHERE s.schemaname = 'guard' AND s.tablename = 'idempotency_keys' AND s.attname = 'expires_at';
        END IF;
        completed := greatest((v_pages * v_density)::bigint - held - in_doubt - expired, 0);
    END IF;
    total := held + in_doubt + completed + expired;
    RETURN NEXT;
END;
$function$;

COMMENT ON FUNCTION guard.stats() IS
'Counts the keys, in total and by state. It also returns when the oldest expired key expired, when the oldest lease ended
without a response, and since when a key has been in doubt, even if a retry now holds it. held and in_doubt are exact.
completed and total are estimates if the table exceeds 32 MB, and so is expired above 20,000.';

CREATE OR REPLACE FUNCTION guard.build_response(
    p_outcome   text,
    p_status    int,
    p_headers   text,
    p_body      bytea,
    OUT status  int,
    OUT headers text,
    OUT body    text
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_problem jsonb;
BEGIN
    IF p_outcome = 'replay' THEN
        status := p_status;
        headers := (p_headers::jsonb || '{"Idempotency-Replayed": "true"}')::text;
        body := coalesce(convert_from(p_body, 'UTF8'), '');
        RETURN;
    END IF;
    v_problem := guard.get_contract() -> p_outcome;
    status := (v_problem ->> 'status')::int;
    headers := jsonb_strip_nulls(jsonb_build_object(
        'Content-Type', 'application/problem+json', 'Retry-After', nullif(v_problem ->> 'retry_after', '0')))::text;
    body := (v_problem - 'retry_after')::text;
END;
$function$;

COMMENT ON FUNCTION guard.build_response(text, int, text, bytea) IS
'Internal: the HTTP response for a replay of the given response, or for the refusal that p_outcome names.';

-- Generated from clients/contract.json by "make generate". Do not edit.
CREATE OR REPLACE FUNCTION guard.get_contract()
RETURNS jsonb
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN $json$ {
        "conflict": {
            "code": "key_in_progress",
            "detail": "Retry the same request with the same key.",
            "retry": "same_key",
            "retry_after": 1,
            "status": 409,
            "title": "A request with this key is being worked on",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#key_in_progress"
        },
        "failed": {
            "code": "internal_error",
            "detail": "The server's log has the reason.",
            "retry": "same_key",
            "retry_after": 0,
            "status": 500,
            "title": "Something failed on our side",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#internal_error"
        },
        "in_doubt": {
            "code": "outcome_unknown",
            "detail": "An earlier attempt did not finish. Retry later with the same key.",
            "retry": "same_key",
            "retry_after": 60,
            "status": 409,
            "title": "Whether the work was done is not known",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#outcome_unknown"
        },
        "key_invalid": {
            "code": "idempotency_key_invalid",
            "detail": "Use a UUID, for example.",
            "retry": "changed_request",
            "retry_after": 0,
            "status": 400,
            "title": "The Idempotency-Key is not 1 to 255 printable ASCII characters",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#idempotency_key_invalid"
        },
        "key_missing": {
            "code": "idempotency_key_missing",
            "detail": "Send a random key, such as a UUID, and reuse it for retries.",
            "retry": "changed_request",
            "retry_after": 0,
            "status": 400,
            "title": "The Idempotency-Key header is missing",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#idempotency_key_missing"
        },
        "key_parameters": "^(\u003f:; *[a-z*][a-z0-9_.*-]*(\u003f:=(\u003f:-\u003f[0-9]{1,12}\\.[0-9]{1,3}|@\u003f-\u003f[0-9]{1,15}|\"(\u003f:[ !#-\\[\\]-~]|\\\\[\"\\\\])*\"|[A-Za-z*][!#$%\u0026'*+.^_\\x60|~0-9A-Za-z:/-]*|:[A-Za-z0-9+/=]*:|\\\u003f[01]|%\"(\u003f:[ !#$\u0026-~]|%[0-9a-f]{2})*\"))\u003f)*$",
        "mismatch": {
            "code": "key_reused",
            "detail": "The first request with this key may have succeeded. To get its response, repeat it unchanged. Use a new key only for a new operation.",
            "retry": "never",
            "retry_after": 0,
            "status": 422,
            "title": "This key was used with another request",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#key_reused"
        },
        "mismatch_in_doubt": {
            "code": "key_reused",
            "detail": "The first request with this key did not finish, and may have done its work. Repeat it unchanged. Do not send it under a new key.",
            "retry": "never",
            "retry_after": 0,
            "status": 422,
            "title": "This key was used with another request",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#key_reused"
        },
        "other_schema": {
            "code": "key_reused",
            "detail": "The first request with this key may have succeeded. Use a new key only for a new operation.",
            "retry": "never",
            "retry_after": 0,
            "status": 422,
            "title": "This key was used with another request",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#key_reused"
        },
        "scope_missing": {
            "code": "scope_missing",
            "detail": "The caller was not identified. Authenticate and retry.",
            "retry": "changed_request",
            "retry_after": 0,
            "status": 400,
            "title": "The request does not tell whose key it has",
            "type": "https://github.com/payonce/payonce/blob/main/docs/problems.md#scope_missing"
        }
    }$json$::jsonb;
END;
$function$;

COMMENT ON FUNCTION guard.get_contract() IS
'Internal: the refusals and the grammar of a key''s parameters, which start shares with the packages.';

-- Reads the header as the packages do: a bare value, or a quoted string of RFC 9651 with optional parameters.
CREATE OR REPLACE FUNCTION guard.parse_key(p_header text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_key   text := p_header;
    v_parts text[];
BEGIN
    IF octet_length(p_header) > 1000 THEN
        RETURN NULL;
    ELSIF starts_with(p_header, '"') THEN
        v_parts := regexp_match(p_header, E'^"(([^"\\\\]|\\\\["\\\\])*)"(.*)$');
        v_key := CASE WHEN length(v_parts[3]) <= 255 AND v_parts[3] ~ (guard.get_contract() ->> 'key_parameters')
                      THEN regexp_replace(v_parts[1], E'\\\\(.)', E'\\1', 'g') END;
    END IF;
    RETURN CASE WHEN v_key ~ '^[ -~]+$' AND length(v_key) <= 255 THEN v_key END;
END;
$function$;

COMMENT ON FUNCTION guard.parse_key(text) IS
'Internal: the key in an Idempotency-Key header, or null if the header is invalid.';

CREATE OR REPLACE FUNCTION guard.parse_ticket(p_ticket text)
RETURNS jsonb
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF (p_ticket LIKE '{"key": "%"fence": "%"scope": "%"recovered": %}') IS NOT TRUE THEN
        RAISE EXCEPTION 'p_ticket must be the ticket that guard.start returned; without one, do not do the work'
            USING ERRCODE = 'IK017';
    END IF;
    RETURN p_ticket::jsonb;
END;
$function$;

COMMENT ON FUNCTION guard.parse_ticket(text) IS 'Internal: the fields of a ticket of start.';

-- A client that adds its header again for each retry sends "k", then "k, k", and then "k, k, k".
-- A client that joins two IDs, such as those of a user and an order, sends "7,7" for a request of its own.
-- Locks: none.
CREATE OR REPLACE FUNCTION guard.resolve_key(p_scope text, p_header text)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_key     text := guard.parse_key(p_header);
    v_parts   text[];
    v_bare    text[];
    v_count   int;
    v_period  int := 1;
    v_single  text;
    v_are_ids boolean;
    v_before  bigint;
    v_joined  text;
    v_fence   bigint;
    v_now     timestamptz;
BEGIN
    IF (strpos(v_key, ',') > 0 AND NOT starts_with(p_header, '"') AND p_scope <> '') IS NOT TRUE THEN
        RETURN v_key;
    END IF;
    -- The key may contain commas itself, so find the fewest parts that the header repeats.
    v_parts := string_to_array(v_key, ',');
    v_bare := ARRAY(SELECT regexp_replace(btrim(p.part), '^"(.+)"$', E'\\1') FROM unnest(v_parts) AS p (part));
    v_count := cardinality(v_parts);
    WHILE mod(v_count, v_period) > 0 OR v_bare[v_period + 1 : v_count] <> v_bare[1 : v_count - v_period] LOOP
        v_period := v_period + 1;
    END LOOP;
    IF v_period = v_count OR btrim(v_key, ', ') = '' THEN
        RETURN v_key;
    END IF;

    v_single := rtrim(array_to_string(v_parts[1 : v_period], ','));
    v_are_ids := btrim(v_key, '0123456789,') = '' AND length(v_single) < 16;
    -- A key that version 17 of the guard stored may stand for joined IDs. Such keys are recognized by their fence,
    -- which starts at the time of the first claim. Unlike created_at, it is not reset when an expired key runs again.
    IF v_are_ids THEN
        SELECT (date_part('epoch', u.upgraded_at) * 1000000)::bigint INTO v_before
          FROM guard.upgrades AS u
         WHERE u.from_version = 17;
        IF NOT FOUND THEN
            RETURN v_key;
        END IF;
    END IF;

    -- The joined copies may be stored as a key of their own. Such a key stays in use while it is stored.
    v_now := clock_timestamp();
    FOR v_copies IN REVERSE v_count / v_period .. CASE WHEN v_are_ids THEN 1 ELSE 2 END LOOP
        v_joined := rtrim(array_to_string(v_parts[1 : v_copies * v_period], ','));
        SELECT k.fence INTO v_fence
          FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = v_joined
           AND (v_joined = v_single OR k.expires_at > v_now OR k.completed_at IS NULL OR k.note IS NOT NULL);
        IF FOUND AND (NOT v_are_ids OR v_joined = v_key OR v_fence < v_before) THEN
            RETURN v_joined;
        END IF;
    END LOOP;
    RETURN CASE WHEN v_are_ids THEN v_key ELSE v_single END;
END;
$function$;

COMMENT ON FUNCTION guard.resolve_key(text, text) IS
'Returns the key to claim for an Idempotency-Key header, or null if the header is invalid. An unquoted header that joins
copies of one key with commas means that key, unless the scope has already stored the joined copies.
A header of only digits and commas, such as 7,7, is a key of its own if the repeated part has under 16 characters. It
means 7 only while the scope has a key 7 that was stored by version 17 of the guard.
start calls this function itself. Other callers need it only for a header that contains a comma.';

-- pg_cron lives in the one database that cron.database_name names:
-- https://github.com/citusdata/pg_cron#setting-up-pg_cron
CREATE OR REPLACE FUNCTION guard.cron_place(OUT place text, OUT database text)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF EXISTS (SELECT FROM pg_extension AS e WHERE e.extname = 'pg_cron') THEN
        place := 'here';
        database := current_database()::text;
        RETURN;
    END IF;
    -- pg_settings hides the setting if pg_cron is not loaded, or if the role lacks pg_read_all_settings. But every role
    -- can see pg_cron's process in pg_stat_activity. That process runs as the bootstrap superuser, OID 10, so no other
    -- user's session can imitate it.
    database := coalesce(
        (SELECT s.setting FROM pg_settings AS s WHERE s.name = 'cron.database_name'),
        (SELECT a.datname FROM pg_stat_activity AS a
          WHERE a.application_name = 'pg_cron scheduler' AND a.usesysid = 10 LIMIT 1));
    -- While pg_cron's process is still starting, neither source above finds it. A permission error on
    -- reading its setting then shows that pg_cron is loaded.
    IF database IS NULL THEN
        BEGIN
            PERFORM current_setting('cron.database_name', true);
        EXCEPTION
            WHEN insufficient_privilege THEN
                place := 'elsewhere';
                RETURN;
        END;
    END IF;
    place := CASE
        WHEN database IS NULL THEN 'not_loaded'
        WHEN database = current_database() THEN 'not_created'
        ELSE 'elsewhere'
    END;
END;
$function$;

COMMENT ON FUNCTION guard.cron_place() IS
'Internal: returns where pg_cron is: here, elsewhere (in another database), not_created (CREATE EXTENSION has not run) or
not_loaded (not in shared_preload_libraries). While pg_cron starts, an owner who may not read its setting gets elsewhere
and a null database, even if it is this one.';

-- A procedure that commits can neither be SECURITY DEFINER nor set its search_path. This one therefore runs with its
-- caller's privileges, qualifies every name, and leaves all access to the table to purge_batch.
CREATE OR REPLACE PROCEDURE guard.purge(
    p_batch          int DEFAULT 100,
    p_max_batches    int DEFAULT NULL,
    p_in_doubt_grace interval DEFAULT '30 days',
    p_share          float8 DEFAULT NULL
)
LANGUAGE plpgsql
SECURITY INVOKER
AS $procedure$
DECLARE
    -- The purge counts as behind if clearing the backlog with pauses would take longer than c_behind. It then works
    -- without pauses, in batches of c_large keys.
    c_behind CONSTANT pg_catalog.interval := '1 minute'::pg_catalog.interval;
    c_large  CONSTANT pg_catalog.int4 := 5000;
    c_share  CONSTANT pg_catalog.float8 := 0.05::pg_catalog.float8;
    v_behind pg_catalog.bool := false;
    v_size   pg_catalog.int4;
    v_left   pg_catalog.int8 := p_batch::pg_catalog.int8 OPERATOR(pg_catalog.*) p_max_batches;
    v_from   pg_catalog.timestamptz := '-infinity'::pg_catalog.timestamptz;
    v_batch  record;
    v_began  pg_catalog.timestamptz := pg_catalog.clock_timestamp();
    -- v_mark is an earlier position of the purge, and v_marked is when the purge reached it. Together they measure how
    -- fast the purge advances.
    v_mark   pg_catalog.timestamptz;
    v_marked pg_catalog.timestamptz;
    -- Stop before the caller's statement_timeout would raise an error.
    v_limit  pg_catalog.interval := pg_catalog.current_setting('statement_timeout')::pg_catalog.interval;
    v_end    pg_catalog.timestamptz := pg_catalog.statement_timestamp() OPERATOR(pg_catalog.+) (CASE
        WHEN v_limit OPERATOR(pg_catalog.>) '0'::pg_catalog.interval THEN v_limit OPERATOR(pg_catalog.*) 0.6::pg_catalog.float8
        ELSE '100 years'::pg_catalog.interval END);
    v_share  pg_catalog.float8;
BEGIN
    IF p_batch IS NULL OR p_batch OPERATOR(pg_catalog.<) 1 OR p_batch OPERATOR(pg_catalog.>) 100000 THEN
        RAISE EXCEPTION 'p_batch must be 1 to 100000' USING ERRCODE = 'IK011';
    END IF;
    IF p_max_batches OPERATOR(pg_catalog.<) 1 THEN
        RAISE EXCEPTION 'p_max_batches must be at least 1, or null for no bound' USING ERRCODE = 'IK011';
    END IF;
    IF p_in_doubt_grace IS NULL OR p_in_doubt_grace OPERATOR(pg_catalog.<) '0'::pg_catalog.interval THEN
        RAISE EXCEPTION 'p_in_doubt_grace must not be negative' USING ERRCODE = 'IK011';
    END IF;
    IF NOT (p_share OPERATOR(pg_catalog.>) 0.0::pg_catalog.float8 AND p_share OPERATOR(pg_catalog.<=) 1.0::pg_catalog.float8) THEN
        RAISE EXCEPTION 'p_share must be above 0 and at most 1, or null to let it choose' USING ERRCODE = 'IK011';
    END IF;
    -- Override the default isolation level. Above READ COMMITTED a concurrent claim could end the purge with 40001.
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    LOOP
        v_size := LEAST(CASE WHEN v_behind THEN GREATEST(p_batch, c_large) ELSE p_batch END, v_left)::pg_catalog.int4;
        SELECT b.deleted, b.last INTO v_batch
          FROM guard.purge_batch(p_batch => v_size, p_from => v_from, p_in_doubt_grace => p_in_doubt_grace) AS b;
        COMMIT;
        SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
        v_left := v_left OPERATOR(pg_catalog.-) v_batch.deleted;
        EXIT WHEN v_batch.deleted OPERATOR(pg_catalog.<) v_size OR v_left OPERATOR(pg_catalog.<=) 0::pg_catalog.int8;
        IF pg_catalog.clock_timestamp() OPERATOR(pg_catalog.>) v_end THEN
            RAISE NOTICE 'stopped before statement_timeout (%) would end the purge; call it again for the rest', v_limit;
            EXIT;
        END IF;

        -- Pause, because claims need the same disk and CPU. The pause is proportional to the time that the batch took.
        -- It is limited to 5 seconds, because a batch that only waited for the disk took long without causing much
        -- load.
        v_share := COALESCE(p_share, CASE WHEN v_behind THEN 1.0::pg_catalog.float8 ELSE c_share END);
        IF v_share OPERATOR(pg_catalog.<) 1.0::pg_catalog.float8 THEN
            PERFORM pg_catalog.pg_sleep(LEAST(
                5.0::pg_catalog.float8,
                pg_catalog.date_part('epoch', v_end OPERATOR(pg_catalog.-) pg_catalog.clock_timestamp()),
                pg_catalog.date_part('epoch', pg_catalog.clock_timestamp() OPERATOR(pg_catalog.-) v_began)
                OPERATOR(pg_catalog.*) (1.0::pg_catalog.float8 OPERATOR(pg_catalog.-) v_share) OPERATOR(pg_catalog./) v_share));
        END IF;
        v_began := pg_catalog.clock_timestamp();

        CONTINUE WHEN v_batch.last IS NULL;
        v_from := v_batch.last;
        IF p_share IS NULL AND v_behind THEN
            v_behind := v_from OPERATOR(pg_catalog.<) (v_began OPERATOR(pg_catalog.-) c_behind);
        ELSIF p_share IS NULL AND v_marked IS NULL THEN
            v_mark := v_from;
            v_marked := v_began;
        ELSIF p_share IS NULL AND v_began OPERATOR(pg_catalog.>) (v_marked OPERATOR(pg_catalog.+) '0.5 s'::pg_catalog.interval) THEN
            -- The purge is behind if, at its current rate, it cannot clear the backlog within c_behind.
            v_behind := (v_began OPERATOR(pg_catalog.-) v_from) OPERATOR(pg_catalog.>) (
                c_behind OPERATOR(pg_catalog.*) (
                    pg_catalog.date_part('epoch', v_from OPERATOR(pg_catalog.-) v_mark) OPERATOR(pg_catalog./)
                    pg_catalog.date_part('epoch', v_began OPERATOR(pg_catalog.-) v_marked) OPERATOR(pg_catalog.-) 1.0::pg_catalog.float8));
            v_mark := v_from;
            v_marked := v_began;
        END IF;
    END LOOP;
END;
$procedure$;

COMMENT ON PROCEDURE guard.purge(int, int, interval, float8) IS
'Deletes expired keys. A key in doubt stays for a further p_in_doubt_grace, and then leaves a record in
guard.dropped_doubts for 90 days. A key within its lease, or with a note, is never deleted.
Call it outside a transaction: it commits after every p_batch rows (100 by default, 1 to 100000). It skips locked rows and
stops before a statement_timeout. p_max_batches limits one call; null means no limit.
p_share is the fraction of the time that it works (more than 0, at most 1); it pauses after each batch to make room for
claims. With null it works a twentieth of the time, or without pause and in batches of 5000 if that would not catch up
within a minute. No result of claim depends on whether it has run. Raises IK011 for invalid arguments.';

-- Each batch continues where the previous one ended. Deleted rows stay in the index until a vacuum, so a scan from the
-- start would read them again. The header of stats explains why enable_bitmapscan is off.
-- Locks: the deleted rows, until the caller commits. It skips locked rows.
CREATE OR REPLACE FUNCTION guard.purge_batch(
    p_batch          int,
    p_from           timestamptz,
    p_in_doubt_grace interval,
    OUT deleted      int,
    OUT last         timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
-- @plpgsql_check_options: other_warnings = off, extra_warnings = off
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_rows  tid[];
    v_error text;
    v_whole boolean;
BEGIN
    IF guard.is_distributed() THEN
        PERFORM 'pragma:disable:check'; -- plpgsql_check runs without Citus
        -- Citus cannot lock rows across shards, so each shard commits a batch of its own. The next batch starts from
        -- the position of the shard that is furthest behind. A worker that is down is left out.
        SELECT coalesce(sum((b.batch ->> 0)::int), 0), min((b.batch ->> 1)::timestamptz) FILTER (WHERE (b.batch ->> 0)::int = p_batch),
               CASE WHEN NOT bool_or(s.success) THEN min(s.result) END, bool_and(s.success)
          INTO deleted, last, v_error, v_whole
          FROM run_command_on_shards('guard.idempotency_keys', format($query$
                   WITH gone AS (
                       DELETE FROM %%1$s WHERE ctid = ANY (ARRAY(
                           SELECT ctid FROM %%1$s WHERE response_status IS NOT NULL AND expires_at BETWEEN %2$L AND %3$L AND note IS NULL
                            ORDER BY expires_at LIMIT %1$s FOR UPDATE SKIP LOCKED))
                       RETURNING expires_at)
                   SELECT jsonb_build_array(count(*), max(expires_at)) FROM gone
               $query$, p_batch, to_jsonb(p_from) ->> 0, to_jsonb(v_now) ->> 0)) AS s,
               LATERAL (SELECT CASE WHEN s.success THEN s.result::jsonb END) AS b (batch);
        IF v_error IS NOT NULL THEN
            RAISE EXCEPTION 'no shard could be purged: %', v_error USING ERRCODE = '57P03';
        END IF;
        IF v_whole AND deleted < p_batch THEN
            deleted := deleted + guard.purge_doubts(p_batch - deleted, p_in_doubt_grace, v_now);
        END IF;
        RETURN;
    END IF;
    WITH due AS (
        SELECT k.ctid AS address, k.expires_at
          FROM guard.idempotency_keys AS k
         WHERE k.response_status IS NOT NULL
           AND k.expires_at >= p_from
           AND k.expires_at <= v_now
           AND k.note IS NULL
         ORDER BY k.expires_at
         LIMIT p_batch
           FOR UPDATE SKIP LOCKED
    )
    SELECT coalesce(array_agg(due.address), '{}'), max(due.expires_at) INTO v_rows, last
      FROM due;
    DELETE FROM guard.idempotency_keys AS k
     WHERE k.ctid = ANY (v_rows);
    deleted := cardinality(v_rows);
    IF deleted < p_batch THEN
        deleted := deleted + guard.purge_doubts(p_batch - deleted, p_in_doubt_grace, v_now);
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.purge_batch(int, timestamptz, interval) IS
'Internal: deletes at most p_batch keys that expired at p_from or later, oldest first, for the procedure purge. Returns how many
it deleted and when the last of them expired. On Citus, p_batch applies to each shard.';

-- A key in doubt shows that work may have happened, so it is kept for a grace period after it expires. There are few
-- such keys. Each row is first found and then locked, because Citus cannot lock rows across shards.
-- Locks: the deleted rows, until the caller commits. It skips locked rows.
CREATE OR REPLACE FUNCTION guard.purge_doubts(p_batch int, p_grace interval, p_now timestamptz)
RETURNS int
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
AS $function$
DECLARE
    c_records CONSTANT int := 10000;
    v_before  timestamptz := p_now - p_grace;
    v_deleted int := 0;
    v_scope   text;
    v_key     text;
    v_fence   bigint;
BEGIN
    FOR v_scope, v_key IN
        SELECT k.scope, k.key
          FROM guard.idempotency_keys AS k
         WHERE k.response_status IS NULL AND k.note IS NULL AND k.expires_at <= v_before
    LOOP
        SELECT nullif(k.fence, k.abandoned_fence) INTO v_fence
          FROM guard.idempotency_keys AS k
         WHERE k.scope = v_scope AND k.key = v_key
           AND k.completed_at IS NULL AND k.note IS NULL AND k.expires_at <= v_before AND k.lease_until <= p_now
           FOR UPDATE SKIP LOCKED;
        CONTINUE WHEN NOT FOUND;
        CONTINUE WHEN guard.find_renewal(v_scope, v_key, v_fence) > p_now;
        PERFORM guard.record_dropped_doubt(v_scope, v_key, 'purged');
        DELETE FROM guard.idempotency_keys AS k WHERE k.scope = v_scope AND k.key = v_key;
        v_deleted := v_deleted + 1;
        IF v_deleted = p_batch THEN
            RETURN v_deleted;
        END IF;
    END LOOP;

    -- The hour keeps this transaction from locking the renewal of a handler that was only paused.
    v_before := p_now - interval '1 hour';
    FOR v_scope, v_key, v_fence IN
        SELECT r.scope, r.key, r.fence FROM guard.renewals AS r WHERE r.lease_until <= v_before LIMIT c_records
    LOOP
        -- IS TRUE leaves the planner only the primary key.
        PERFORM 1 FROM guard.renewals AS r
          WHERE r.scope = v_scope AND r.key = v_key AND r.fence = v_fence AND (r.lease_until <= v_before) IS TRUE
            FOR UPDATE SKIP LOCKED;
        CONTINUE WHEN NOT FOUND;
        DELETE FROM guard.renewals AS r WHERE r.scope = v_scope AND r.key = v_key AND r.fence = v_fence;
    END LOOP;

    v_before := p_now - interval '90 days';
    FOR v_scope, v_key, v_fence IN
        SELECT d.scope, d.key, d.fence FROM guard.dropped_doubts AS d WHERE d.dropped_at <= v_before LIMIT c_records
    LOOP
        PERFORM 1 FROM guard.dropped_doubts AS d
          WHERE d.scope = v_scope AND d.key = v_key AND d.fence = v_fence
            FOR UPDATE SKIP LOCKED;
        CONTINUE WHEN NOT FOUND;
        DELETE FROM guard.dropped_doubts AS d WHERE d.scope = v_scope AND d.key = v_key AND d.fence = v_fence;
    END LOOP;
    FOR v_scope, v_key, v_fence IN
        SELECT l.scope, l.key, l.fence FROM guard.operator_log AS l
         WHERE l.note IS NOT NULL AND l.at <= v_before LIMIT c_records
    LOOP
        PERFORM 1 FROM guard.operator_log AS l
          WHERE l.scope = v_scope AND l.key = v_key AND l.fence = v_fence
            FOR UPDATE SKIP LOCKED;
        CONTINUE WHEN NOT FOUND;
        UPDATE guard.operator_log AS l SET note = NULL WHERE l.scope = v_scope AND l.key = v_key AND l.fence = v_fence;
    END LOOP;
    RETURN v_deleted;
END;
$function$;

COMMENT ON FUNCTION guard.purge_doubts(int, interval, timestamptz) IS
'Internal: deletes at most p_batch unfinished keys for purge_batch, and returns how many. If none are left, it also deletes old
renewals, records of dropped doubt, and notes of released keys.';

-- Locks: the same as purge_batch.
CREATE OR REPLACE FUNCTION guard.purge_expired()
RETURNS int
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN (guard.purge_batch(p_batch => 1000, p_from => '-infinity', p_in_doubt_grace => '30 days')).deleted;
END;
$function$;

COMMENT ON FUNCTION guard.purge_expired() IS
'Deletes at most 1000 of the keys that purge would delete (on Citus, per shard), and returns their number. Commit and
repeat until it returns 0. Unlike purge, it also works inside a transaction.';

-- This reads pg_cron's whole run log, so it is too slow to call for each request.
CREATE OR REPLACE FUNCTION guard.purge_job()
RETURNS TABLE (
    extension    text,
    database     text,
    schedule     text,
    active       boolean,
    last_status  text,
    last_message text,
    last_run_at  timestamptz,
    log_rows     bigint
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    SELECT c.place, c.database INTO extension, database FROM guard.cron_place() AS c;
    IF extension = 'here' AND has_schema_privilege('cron', 'USAGE') THEN
        EXECUTE format($query$
            SELECT j.schedule, j.active, r.status, r.return_message, coalesce(r.end_time, r.start_time),
                   (SELECT count(*)
                      FROM cron.job_run_details AS d
                      JOIN cron.job AS o ON o.jobid = d.jobid
                     WHERE o.jobname IN (%1$L, %2$L) AND o.username = j.username)
              FROM cron.job AS j
              LEFT JOIN LATERAL (
                   SELECT d.status, d.return_message, d.start_time, d.end_time
                     FROM cron.job_run_details AS d
                    WHERE d.jobid = j.jobid AND d.status IN ('succeeded', 'failed')
                    ORDER BY d.runid DESC
                    LIMIT 1) AS r ON true
             WHERE j.jobname = %1$L AND j.username = current_user
            $query$, guard.purge_job_name(), 'payonce-purge-log')
           INTO schedule, active, last_status, last_message, last_run_at, log_rows;
    END IF;
    RETURN NEXT;
END;
$function$;

COMMENT ON FUNCTION guard.purge_job() IS
'Reports on the job that schedule_purge created. extension is here, elsewhere, not_created or not_loaded. With elsewhere,
look for the job in the returned database, which is null if the owner of this schema may not read that setting.
schedule is null if there is no job, and active shows whether pg_cron runs it. last_status (succeeded or failed),
last_message and last_run_at describe the newest finished run; pg_cron before 1.6.3 records no time if it cannot connect.
log_rows counts the rows that both jobs have in pg_cron''s run log.';

-- pg_cron replaces a job that has the same name and owner, so each schema needs a name of its own. An existing job
-- named payonce-purge may belong to any schema, so it is recognized by its command.
CREATE OR REPLACE FUNCTION guard.purge_job_name()
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_short CONSTANT text := 'payonce-purge';
    c_long  CONSTANT text := c_short || '/' || 'guard';
    v_owner text := current_user::text;
    v_ours  boolean;
    v_long  boolean;
BEGIN
    EXECUTE format('SELECT bool_or(strpos(j.command, %L) > 0) FILTER (WHERE j.jobname = %L), bool_or(j.jobname = %L)'
                   ' FROM cron.job AS j WHERE j.username = %L', ' guard.purge(', c_short, c_long, v_owner)
       INTO v_ours, v_long;
    -- If the short name is free, only the schema with the default name takes it.
    RETURN CASE WHEN coalesce(v_ours, v_long IS NOT TRUE AND c_long = 'payonce-purge/guard') THEN c_short
                ELSE c_long END;
END;
$function$;

COMMENT ON FUNCTION guard.purge_job_name() IS
'Internal: the name of this schema''s pg_cron job. pg_cron must be in this database.';

-- The job belongs to the owner of this schema, whoever calls. Statements on schema cron are
-- dynamic, because the extension may be missing.
CREATE OR REPLACE FUNCTION guard.schedule_purge(p_schedule text DEFAULT '0 3 * * *')
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- plpgsql_check cannot see that the dynamic statements write.
-- @plpgsql_check_options: performance_warnings = off
DECLARE
    -- The purge and the cleanup of its run log are separate jobs, because purge commits and must be a statement of its
    -- own. The cleanup deletes log rows by age. pg_cron before 1.6.3 records no time for a run that could not connect,
    -- so those rows are deleted once 10,000 newer runs have followed.
    c_trim     CONSTANT text :=
        'DELETE FROM cron.job_run_details AS d USING cron.job AS j '
        'WHERE j.jobid = d.jobid AND j.jobname LIKE ''payonce-purge%'' '
        'AND (coalesce(d.end_time, d.start_time) < now() - interval ''7 days'' '
        'OR (d.start_time IS NULL AND d.status = ''failed'' '
        'AND d.runid < (SELECT max(r.runid) - 10000 FROM cron.job_run_details AS r)))';
    c_trim_at  CONSTANT text := '17 4 * * *';
    v_place    text;
    v_database text;
    v_name     text;
    v_job      bigint;
BEGIN
    IF p_schedule IS NULL OR p_schedule = '' THEN
        RAISE EXCEPTION 'p_schedule must be a cron schedule' USING ERRCODE = 'IK011';
    END IF;

    SELECT c.place, c.database INTO v_place, v_database FROM guard.cron_place() AS c;
    CASE v_place
        WHEN 'elsewhere' THEN
            -- Job names are unique per user across the cluster, so the name includes the database, and the schema
            -- unless that has its default name. Only a superuser may schedule a job for another role, and a job of the
            -- superuser's own would run the owner's code with superuser rights. The hint therefore switches to the
            -- owner's role before it schedules the jobs.
            RAISE EXCEPTION 'pg_cron is not in database %: nothing is scheduled', current_database()
                USING ERRCODE = 'IK012',
                      HINT = concat_ws(E'\n',
                          coalesce(
                              'Run in database ' || quote_ident(v_database) || ', as an administrator:',
                              format('Where cron.database_name is %s, run CREATE EXTENSION pg_cron here. Otherwise '
                                     'run in the database that it names, as an administrator:', current_database())),
                          (SELECT format('ALTER ROLE %I LOGIN;', current_user)
                             FROM pg_roles AS r WHERE r.rolname = current_user AND NOT r.rolcanlogin),
                          format('GRANT USAGE ON SCHEMA cron TO %I;', current_user),
                          format('GRANT EXECUTE ON FUNCTION cron.schedule_in_database TO %I;', current_user),
                          format('SET ROLE %I;', current_user),
                          format('SELECT cron.schedule_in_database(%L, %L, %L, %L);',
                                 concat('payonce-purge-', current_database(), nullif('/' || 'guard', '/guard')),
                                 p_schedule, 'CALL guard.purge()', current_database()),
                          format('SELECT cron.schedule(%L, %L, %L);', 'payonce-purge-log', c_trim_at, c_trim),
                          'RESET ROLE;');
        WHEN 'not_created' THEN
            RAISE EXCEPTION 'pg_cron is not in database %: nothing is scheduled', current_database()
                USING ERRCODE = 'IK012', HINT = 'Run here, as an administrator: CREATE EXTENSION pg_cron;';
        WHEN 'not_loaded' THEN
            RAISE EXCEPTION 'pg_cron is not loaded by this server: nothing is scheduled'
                USING ERRCODE = 'IK012',
                      HINT = format('Install it, set shared_preload_libraries = ''pg_cron'' and '
                                    'cron.database_name = %L, restart, and run here: CREATE EXTENSION pg_cron;',
                                    current_database());
        ELSE
            NULL;
    END CASE;

    IF NOT has_schema_privilege('cron', 'USAGE') THEN
        RAISE EXCEPTION 'role %, which owns the guard, may not use pg_cron', current_user
            USING ERRCODE = 'insufficient_privilege',
                  HINT = format('Run as an administrator: GRANT USAGE ON SCHEMA cron TO %I;', current_user);
    END IF;
    IF NOT (SELECT r.rolcanlogin FROM pg_roles AS r WHERE r.rolname = current_user) THEN
        RAISE EXCEPTION 'role %, which owns the guard and would run the job, may not log in', current_user
            USING ERRCODE = 'insufficient_privilege',
                  HINT = format('Run as an administrator: ALTER ROLE %I LOGIN;', current_user);
    END IF;

    v_name := guard.purge_job_name();
    -- Scheduling an inactive job again does not reactivate it.
    EXECUTE format('SELECT count(cron.unschedule(j.jobid)) FROM cron.job AS j'
                   ' WHERE j.jobname IN (%L, %L) AND j.username = current_user AND NOT j.active',
                   v_name, 'payonce-purge-log');
    EXECUTE format('SELECT cron.schedule(%L, %L, %L)', 'payonce-purge-log', c_trim_at, c_trim);
    EXECUTE format('SELECT cron.schedule(%L, %L, %L)', v_name, p_schedule, 'CALL guard.purge()') INTO v_job;
    RETURN v_job;
END;
$function$;

COMMENT ON FUNCTION guard.schedule_purge(text) IS
'Makes pg_cron call guard.purge() as the owner of this schema, and delete that job''s run log after 7 days. p_schedule is a
cron expression, in GMT unless cron.timezone is set; the default is 03:00 every night. Call it again to change the schedule.
Returns the ID of the job, which is named payonce-purge, or payonce-purge/SCHEMA if the schema has another name.
The owner needs LOGIN, and USAGE on schema cron.
Raises IK011 for an empty schedule, 22023 for an invalid one, and IK012 if pg_cron is not in this database. The hint of
IK012 has the statements to run.';

CREATE OR REPLACE FUNCTION guard.unschedule_purge()
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
-- plpgsql_check cannot see that the dynamic statements write.
-- @plpgsql_check_options: performance_warnings = off
DECLARE
    v_place    text;
    v_database text;
    v_name     text;
    v_log      text;
    v_done     boolean;
BEGIN
    SELECT c.place, c.database INTO v_place, v_database FROM guard.cron_place() AS c;
    IF v_place = 'elsewhere' THEN
        RAISE EXCEPTION 'pg_cron is not in database %: its jobs are out of reach', current_database()
            USING ERRCODE = 'IK012',
                  HINT = concat_ws(E'\n',
                      format('Run in the database that cron.database_name names (%s), as %I or a superuser:',
                             coalesce(v_database, 'unknown to the owner of the guard'), current_user),
                      format('SELECT cron.unschedule(jobid) FROM cron.job WHERE database = %L AND command = %L;',
                             current_database(), 'CALL guard.purge()'));
    END IF;
    IF v_place <> 'here' OR NOT has_schema_privilege('cron', 'USAGE') THEN
        RETURN false;
    END IF;

    v_name := guard.purge_job_name();
    -- All guards of one owner share the job that trims the run log, so only the last one removes it.
    EXECUTE format('SELECT %1$L WHERE NOT EXISTS (SELECT FROM cron.job AS j WHERE j.username = current_user'
                   ' AND starts_with(j.jobname, %2$L) AND j.jobname NOT IN (%1$L, %3$L))',
                   'payonce-purge-log', 'payonce-purge', v_name)
       INTO v_log;
    EXECUTE format('DELETE FROM cron.job_run_details AS d USING cron.job AS j'
                   ' WHERE j.jobid = d.jobid AND j.jobname IN (%L, %L) AND j.username = current_user',
                   v_name, v_log);
    EXECUTE format('SELECT count(cron.unschedule(j.jobid)) > 0 FROM cron.job AS j'
                   ' WHERE j.jobname IN (%L, %L) AND j.username = current_user',
                   v_name, v_log)
       INTO v_done;
    RETURN v_done;
END;
$function$;

COMMENT ON FUNCTION guard.unschedule_purge() IS
'Removes the jobs of schedule_purge and their run log. Returns false if there were none. Raises IK012 if pg_cron is in
another database; the hint has the statement to run there.';

-- A first attempt's success leaves nothing to reconcile. A retry's success does, because the attempt before it may
-- have charged too.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.drop_note(p_scope text, p_key text, p_fence bigint)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_address tid;
BEGIN
    IF current_setting('transaction_isolation') = 'serializable' THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        UPDATE guard.idempotency_keys AS k
           SET note = NULL
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address
           AND (k.note IS NOT NULL AND k.created_at = k.locked_at) IS TRUE;
    ELSE
        -- IS TRUE keeps the planner from choosing the partial index of noted keys (see missing_indexes).
        UPDATE guard.idempotency_keys AS k
           SET note = NULL
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL
           AND (k.note IS NOT NULL AND k.created_at = k.locked_at) IS TRUE;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.drop_note(text, text, bigint) IS
'Internal: drops the note if the caller holds the key and is its first attempt.';

-- Locks: the key's row, until the transaction ends. It waits for a handler that is committing.
CREATE OR REPLACE FUNCTION guard.lock_doubt(
    p_scope              text,
    p_key                text,
    p_ticket             text DEFAULT NULL,
    p_schema             text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT outcome          text,
    OUT target           text,
    OUT note             text,
    OUT downstream_key   text,
    OUT first_attempt_at double precision,
    OUT status           int,
    OUT headers          text,
    OUT body             bytea
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    IF p_ticket !~ '^[0-9]+:(early|quiet|final)$' THEN
        RAISE EXCEPTION 'p_ticket must be the ticket that next_doubt returned, or null' USING ERRCODE = 'IK021';
    END IF;
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR NO KEY UPDATE;
    outcome := CASE
        WHEN v_row.app_schema IS NOT NULL AND v_row.app_schema IS DISTINCT FROM p_schema THEN 'other_schema'
        WHEN v_row.note IS NULL AND p_ticket IS NULL THEN 'no_note'
        WHEN v_row.note IS NULL OR v_row.fence::text <> split_part(p_ticket, ':', 1) THEN 'stale'
        ELSE 'locked' END;
    IF outcome IN ('other_schema', 'stale') THEN
        v_row := NULL;
    END IF;
    target := coalesce(v_row.request_path, '');
    note := v_row.note::text;
    downstream_key := coalesce(guard.downstream_key(p_scope, p_key, target, v_row.request_hash), '');
    first_attempt_at := coalesce(date_part('epoch', v_row.created_at), 0);
    status := coalesce(v_row.response_status, 0);
    headers := coalesce(v_row.response_headers::text, '{}');
    body := v_row.response_body;
END;
$function$;

COMMENT ON FUNCTION guard.lock_doubt(text, text, text, text) IS
'Locks a key, first in the transaction that records its charge. A webhook passes no ticket. status is 0 unless the key has a
stored response, which its client may have seen. The outcome is one of:
  locked        Write your rows, and call settle_doubt.
  no_note       Without a ticket: the key does not exist or needs no verdict. Record the charge if it is new.
  stale         The key was claimed or settled after the hand-out. Roll back.
  other_schema  The key belongs to another tenant. Roll back.
Raises IK001, IK002 and IK021 for invalid arguments.';

-- Citus cannot lock rows across shards, so a key is first found and then locked. A held key is never updated, because
-- that could fail its handler's commit. The header of stats explains why enable_bitmapscan is off.
-- Locks: the row that it hands out. It skips locked rows.
CREATE OR REPLACE FUNCTION guard.next_doubt(
    p_match  text DEFAULT '{}',
    p_schema text DEFAULT coalesce(pg_catalog.current_schema()::text, '')
)
RETURNS TABLE (
    scope            text,
    key              text,
    target           text,
    note             text,
    downstream_key   text,
    first_attempt_at double precision,
    ticket           text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET enable_sort = off
SET plan_cache_mode = force_custom_plan
SET jit = off
AS $function$
DECLARE
    v_match   jsonb := guard.read_note(coalesce(p_match, '{}'), 'p_match');
    v_now     timestamptz := clock_timestamp();
    v_schema  text;
    v_skipped text[] := ARRAY[]::text[];
    v_scope   text;
    v_key     text;
    v_seen    guard.idempotency_keys;
    v_row     guard.idempotency_keys;
    v_due     timestamptz;
BEGIN
    -- Keys that were claimed without a schema are a second range of the index. The two ranges take turns at random, so
    -- that a backlog in one cannot block the other.
    FOREACH v_schema IN ARRAY CASE WHEN random() < 0.5 THEN ARRAY[p_schema, NULL] ELSE ARRAY[NULL, p_schema] END LOOP
        LOOP
            SELECT k.scope, k.key, k.fence, k.due_at, k.lease_until
              INTO v_scope, v_key, v_seen.fence, v_seen.due_at, v_seen.lease_until
              FROM guard.idempotency_keys AS k
              LEFT JOIN guard.renewals AS r
                ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
             WHERE k.note IS NOT NULL AND k.due_at <= v_now AND k.note @> v_match
               AND (k.app_schema COLLATE "C" = v_schema OR v_schema IS NULL AND k.app_schema IS NULL)
               AND (k.completed_at IS NOT NULL OR greatest(k.lease_until, r.lease_until) <= v_now)
               AND length(k.scope)::text || ':' || k.scope || k.key <> ALL (v_skipped)
             ORDER BY k.app_schema COLLATE "C", k.due_at
             LIMIT 1;
            EXIT WHEN NOT FOUND;

            SELECT * INTO v_row
              FROM guard.idempotency_keys AS k
             WHERE k.scope = v_scope AND k.key = v_key
               FOR NO KEY UPDATE SKIP LOCKED;
            IF NOT FOUND THEN
                -- Counting skipped keys would not do: each one leaves the range as soon as its reconciler commits.
                v_skipped := v_skipped || (length(v_scope)::text || ':' || v_scope || v_key);
            ELSIF v_row.note IS NOT NULL
                AND (v_row.fence, v_row.due_at, v_row.lease_until) = (v_seen.fence, v_seen.due_at, v_seen.lease_until)
            THEN
                v_due := v_now + least(1 << least(coalesce(v_row.lookups, 0), 6), 60) * interval '1 minute';
                UPDATE guard.idempotency_keys AS k
                   SET due_at = v_due, lookups = coalesce(k.lookups, 0) + 1
                 WHERE k.scope = v_scope AND k.key = v_key;
                scope := v_scope;
                key := v_key;
                target := v_row.request_path;
                note := v_row.note::text;
                downstream_key := guard.downstream_key(scope, key, target, v_row.request_hash);
                first_attempt_at := date_part('epoch', v_row.created_at);
                -- What a look-up proves depends on when it began, not on when its verdict arrives.
                ticket := v_row.fence::text || ':' || CASE WHEN v_now >= v_row.deadline + interval '24 hours' THEN 'final'
                                                           WHEN v_now >= v_row.deadline + interval '1 hour' THEN 'quiet'
                                                           ELSE 'early' END;
                RETURN NEXT;
                RETURN;
            END IF;
        END LOOP;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION guard.next_doubt(text, text) IS
'Hands out one key with a note that is due for reconciling, or no row. Call it at READ COMMITTED and commit. Then ask the provider,
and pass ticket to lock_doubt and settle_doubt in one transaction. If the result is unknown, do nothing: the key is handed out
again after 1, 2, 4 and at most 60 minutes. A key is first due one lease after its claim, and never while an attempt holds it.
The note must contain the JSON object p_match, and the key must have been claimed under p_schema or without a schema.
first_attempt_at is in seconds since 1970. These functions need a grant of their own. Raises IK020 for an invalid p_match.';

-- The error does not quote the text, which may be personal data.
CREATE OR REPLACE FUNCTION guard.read_note(p_text text, p_name text)
RETURNS jsonb
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_note jsonb;
BEGIN
    IF octet_length(p_text) > 2048 THEN
        RAISE EXCEPTION '% has % bytes, and the limit is 2048', p_name, octet_length(p_text) USING ERRCODE = 'IK020';
    END IF;
    BEGIN
        v_note := p_text::jsonb;
    EXCEPTION WHEN data_exception THEN
        v_note := NULL;
    END;
    IF jsonb_typeof(v_note) IS DISTINCT FROM 'object' THEN
        RAISE EXCEPTION '% must be a JSON object without NUL characters', p_name USING ERRCODE = 'IK020';
    END IF;
    -- jsonb writes every digit of a number such as 1e100000.
    IF octet_length(v_note::text) > 8192 THEN
        RAISE EXCEPTION '% has numbers with too many digits', p_name USING ERRCODE = 'IK020';
    END IF;
    RETURN v_note;
END;
$function$;

COMMENT ON FUNCTION guard.read_note(text, text) IS
'Internal: parses the note that was passed as the argument p_name. Raises IK020.';

-- The formula must never change, or a provider would mistake a retry for a new payment. Each package has a copy.
CREATE OR REPLACE FUNCTION guard.reference(p_downstream_key text, p_step text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_digest    bytea := sha256(convert_to(p_downstream_key || ':' || p_step, 'UTF8'));
    v_reference text := '';
BEGIN
    IF ('' NOT IN (p_downstream_key, p_step)) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_downstream_key and p_step must not be null or empty' USING ERRCODE = 'IK021';
    END IF;
    FOR v_i IN 0..19 LOOP
        v_reference := v_reference || substr('0123456789ABCDEFGHJKMNPQRSTVWXYZ', get_byte(v_digest, v_i) % 32 + 1, 1);
    END LOOP;
    RETURN v_reference;
END;
$function$;

COMMENT ON FUNCTION guard.reference(text, text) IS
'Returns 20 capital letters and digits that identify one provider call, and are the same for every attempt at a request. Give
each call its own p_step, such as charge or refund-1. Environments that share a provider account put their name in p_step.
Raises IK021 for an empty argument.';

-- Locks: the same as lock_doubt.
CREATE OR REPLACE FUNCTION guard.settle_doubt(
    p_scope     text,
    p_key       text,
    p_ticket    text,
    p_verdict   text,
    p_status    int,
    p_headers   text,
    p_body      bytea,
    p_schema    text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT outcome text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_stage text := split_part(p_ticket, ':', 2);
    v_row   guard.idempotency_keys;
    v_kept  timestamptz;
BEGIN
    IF (p_verdict = 'paid' OR p_verdict IN ('unpaid', 'closed') AND p_ticket IS NOT NULL) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_verdict must be paid, or with a ticket unpaid or closed' USING ERRCODE = 'IK021';
    END IF;
    outcome := (guard.lock_doubt(p_scope, p_key, p_ticket, p_schema)).outcome;
    IF outcome <> 'locked' THEN
        RETURN;
    END IF;
    -- A call may still be on its way to the provider, or missing from its look-up.
    IF p_verdict = 'unpaid' AND v_stage = 'early' THEN
        outcome := 'too_early';
        RETURN;
    END IF;

    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    -- This never replaces a stored response.
    PERFORM guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence,
                           p_status => p_status, p_headers => p_headers::jsonb, p_body => p_body);
    v_kept := clock_timestamp() + interval '720 hours';
    -- A hand-out's pause stays, or repeated webhooks could keep one key ahead of all others.
    v_row.due_at := greatest(v_row.due_at, v_row.deadline + interval '24 hours');
    IF v_stage = 'final' THEN
        v_row.note := NULL;
    END IF;
    -- With a new fencing token, an attempt that is still running cannot take this response for its own and commit.
    UPDATE guard.idempotency_keys AS k
       SET fence = k.fence + 1,
           claim_token = NULL,
           verdict = p_verdict,
           note = v_row.note,
           due_at = v_row.due_at,
           lookups = NULL,
           expires_at = greatest(k.expires_at, v_kept)
     WHERE k.scope = p_scope AND k.key = p_key;
    outcome := 'settled';
END;
$function$;

COMMENT ON FUNCTION guard.settle_doubt(text, text, text, text, int, text, bytea, text) IS
'Gives the verdict on a key, in the transaction of lock_doubt. The response is stored unless the key has one, and is replayed for
at least 30 days. p_headers is a JSON object or null. p_verdict is one of:
  paid    The provider has a charge, which this transaction records. Pass a success only if the order is fulfilled.
  unpaid  The provider has no charge. Pass a decline. It needs a hand-out an hour after the deadline, which is ten leases after
          the last claim.
  closed  The same, but the reference can never be paid, so there is no wait.
Commit if the outcome is settled or no_note. Roll back if it is too_early, stale or other_schema.
A day after the deadline, the key is handed out again, to find late charges. The verdict on that hand-out drops the note.
Raises the errors of lock_doubt and complete, and IK021 for another verdict.';

-- settle_doubt cannot gain a column, because released packages read its row by position.
-- Locks: the same as lock_doubt.
CREATE OR REPLACE FUNCTION guard.settle_doubt_with_remark(
    p_scope     text,
    p_key       text,
    p_ticket    text,
    p_verdict   text,
    p_status    int,
    p_headers   text,
    p_body      bytea,
    p_schema    text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT outcome text,
    OUT remark  text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_job_target CONSTANT text := 'RUN'; -- run_target in clients/contract.json
    v_before     guard.idempotency_keys;
BEGIN
    SELECT * INTO v_before
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR NO KEY UPDATE;
    outcome := guard.settle_doubt(p_scope, p_key, p_ticket, p_verdict, p_status, p_headers, p_body, p_schema);
    remark := CASE
        WHEN outcome <> 'settled' OR p_verdict = 'paid' THEN ''
        WHEN v_before.verdict = 'paid' THEN 'contradicted'
        -- An earlier unpaid verdict may have stored any status, and has already had its remark.
        WHEN v_before.verdict IS NOT NULL THEN ''
        WHEN guard.classify_result('by_status', v_before.response_status, false) = 'success' THEN 'contradicted'
        WHEN v_before.response_status IS NULL AND v_before.request_path = c_job_target THEN 'job_unpaid'
        ELSE '' END;
END;
$function$;

COMMENT ON FUNCTION guard.settle_doubt_with_remark(text, text, text, text, int, text, bytea, text) IS
'Like settle_doubt, but also says what to log after the commit. remark is empty, or for an accepted unpaid or closed:
  contradicted  The previous verdict was paid, or there was none and the stored status is a success. The look-up
                probably uses another identifier than the handler sent.
  job_unpaid    This verdict became the result of a job. Its next run returns normally, although nothing was sent.';

-- Detects that the database may have lost commits. The unlogged table guard.continuity has one row. In it, stamp is
-- a copy of the row's own xmin, lineage names the cluster and timeline, and started_at is when PostgreSQL started.
-- Commits may be lost if that row
--   - is missing: a crash, promotion or physical restore has emptied the unlogged table;
--   - has an xmin that differs from its stamp: restoring a dump has inserted the row again, with a new xmin;
--   - has another lineage: this is a promoted standby or another cluster;
--   - was written before the last restart, on storage where the row would survive a crash or a snapshot restore.
--
-- Locks: the row of guard.continuity, only after a restart or a loss. Concurrent callers all get the same time of
-- detection.
CREATE OR REPLACE FUNCTION guard.detect_loss()
RETURNS timestamptz
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_at       timestamptz;
    v_row      guard.continuity;
    v_emptied  boolean;
    v_replaced boolean;
    v_survives boolean;
BEGIN
    SELECT c.loss_detected_at INTO v_at
      FROM guard.continuity AS c WHERE c.only_row AND c.xmin = c.stamp AND c.started_at = pg_postmaster_start_time();
    IF FOUND THEN
        RETURN v_at;
    END IF;
    INSERT INTO guard.continuity (only_row, stamp) VALUES (true, '0') ON CONFLICT (only_row) DO NOTHING;
    v_emptied := FOUND;
    SELECT * INTO STRICT v_row FROM guard.continuity AS c WHERE c.only_row FOR UPDATE;
    SELECT NOT v_emptied AND c.xmin <> c.stamp INTO v_replaced FROM guard.continuity AS c WHERE c.only_row;
    IF NOT v_replaced AND v_row.started_at = pg_postmaster_start_time() THEN -- another caller was first
        RETURN v_row.loss_detected_at;
    END IF;

    v_replaced := v_replaced OR (v_row.lineage <> guard.get_lineage()) IS TRUE;
    -- A crash normally empties guard.continuity, but the row survives on Aurora and on services that turn unlogged
    -- tables into logged ones. A crash then looks like a clean restart, so every restart counts as a possible loss.
    SELECT c.relpersistence <> 'u' OR (guard.detect_platform() = 'aurora') IS TRUE INTO v_survives
      FROM pg_class AS c WHERE c.oid = 'guard.continuity'::regclass;
    IF v_emptied OR v_replaced OR v_survives AND v_row.started_at IS NOT NULL THEN
        v_row.loss_detected_at := clock_timestamp();
        v_row.restart_only := NOT v_replaced;
    END IF;
    PERFORM guard.mark_loss(p_at => v_row.loss_detected_at);
    UPDATE guard.continuity AS c SET restart_only = v_row.restart_only WHERE c.only_row;
    RETURN v_row.loss_detected_at;
END;
$function$;

COMMENT ON FUNCTION guard.detect_loss() IS
'Returns when a possible loss of commits (a promotion, restore or crash) was first detected, or null. Records a new one.';

-- Detects Aurora and Neon. Both replace PostgreSQL's storage with their own, so their commits are durable even if
-- fsync is off. Some Aurora versions hide the function aurora_version from the catalog, so the setting rds.extensions
-- is checked too.
CREATE OR REPLACE FUNCTION guard.detect_platform()
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF to_regproc('aurora_version') IS NOT NULL OR strpos(current_setting('rds.extensions', true), 'aurora_stat_utils') > 0 THEN
        RETURN 'aurora';
    END IF;
    RETURN CASE WHEN current_setting('neon.timeline_id', true) <> '' THEN 'neon' END;
END;
$function$;

COMMENT ON FUNCTION guard.detect_platform() IS
'Internal: aurora, neon, or null for any other server.';

-- Identifies the cluster and its timeline. A restore into another cluster changes the system identifier. A promotion
-- or a point-in-time recovery changes the timeline.
--
-- If a managed service refuses to report either value, the result has the word "unknown" as its timeline. For example,
-- Aurora refuses to report the WAL position, which gives the timeline, unless wal_level is logical.
CREATE OR REPLACE FUNCTION guard.get_lineage()
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_system   text;
    v_timeline text;
BEGIN
    BEGIN
        SELECT s.system_identifier::text INTO v_system FROM pg_control_system() AS s;
        -- Read the timeline from the WAL file name, because the control file shows a new timeline only after the next
        -- checkpoint.
        v_timeline := left(pg_walfile_name(pg_current_wal_lsn()), 8);
    EXCEPTION WHEN OTHERS THEN
        v_timeline := 'unknown';
    END;
    RETURN concat(v_system, '/', v_timeline);
END;
$function$;

COMMENT ON FUNCTION guard.get_lineage() IS
'Internal: SYSTEM IDENTIFIER/TIMELINE, as far as this server tells.';

-- Reports whether a possible loss of commits was detected within the last p_ttl. guard.claim does not make this check,
-- because only some callers need it. Also, on Citus, guard.claim runs on a worker, and this check must read the
-- coordinator's guard.continuity.
CREATE OR REPLACE FUNCTION guard.is_recovering(p_ttl interval DEFAULT '24 hours')
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN coalesce(guard.detect_loss() + p_ttl > clock_timestamp(), false);
END;
$function$;

COMMENT ON FUNCTION guard.is_recovering(interval) IS
'True for p_ttl after a possible loss of commits. A key that looks new may then have been used: treat it as recovered.';

-- Locks: the continuity row.
CREATE OR REPLACE FUNCTION guard.mark_loss(p_at timestamptz)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_lineage text := guard.get_lineage();
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    INSERT INTO guard.continuity (only_row, stamp) VALUES (true, '0') ON CONFLICT (only_row) DO UPDATE SET stamp = excluded.stamp;
    -- detect_loss expects stamp to equal the row's xmin, so copy the xmin that the statement above gave the row.
    -- pg_current_xact_id() would be wrong inside a savepoint, where xmin is the subtransaction's ID.
    UPDATE guard.continuity AS c
       SET stamp = c.xmin, loss_detected_at = p_at, started_at = pg_postmaster_start_time(), lineage = v_lineage, restart_only = false
     WHERE c.only_row;
END;
$function$;

COMMENT ON FUNCTION guard.mark_loss(timestamptz) IS
'For the owner: records a loss of commits that cannot be detected, or ends the recovery window if p_at is null.';

-- The limit of ten leases is what lets a reconciler assume that an attempt has ended.
-- Locks: the same as renew_request.
CREATE OR REPLACE FUNCTION guard.renew(p_ticket text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_ticket jsonb := guard.parse_ticket(p_ticket);
    v_left   float8 := date_part('epoch', (v_ticket ->> 'deadline')::timestamptz - clock_timestamp());
BEGIN
    IF v_left <= 0 THEN
        RETURN false;
    END IF;
    RETURN guard.renew_request(v_ticket ->> 'scope', v_ticket ->> 'key', v_ticket ->> 'fence',
                               least((v_ticket ->> 'lease')::float8, v_left));
END;
$function$;

COMMENT ON FUNCTION guard.renew(text) IS
'Holds the key of a ticket of start for another lease from now. Call it in autocommit mode, every third of a lease.
Returns false once ten leases have passed since start. It does not tell whether the caller still holds the key.';

-- Locks: the key's row. Waits for a claim that is still being committed.
CREATE OR REPLACE FUNCTION guard.cancel_request(p_scope text, p_key text, p_token bytea, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    IF (octet_length(p_token) = 16) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_token must be the 16 bytes that were passed to open_request' USING ERRCODE = 'IK017';
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    -- Wait for any transaction that is still inserting this key, so that the SELECT below sees its row. The INSERT in
    -- holder_row does the waiting. Its result is not needed, so pass a fencing token that no row has.
    PERFORM guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => -1);
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR UPDATE;
    IF v_row.claim_token IS DISTINCT FROM p_token THEN
        ok := false;
    -- If this claim was a takeover, or the key has recorded effects, work may already have been done. Leave the key in
    -- doubt instead of deleting it.
    ELSIF v_row.created_at < v_row.locked_at OR v_row.has_effects THEN
        ok := guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence);
    ELSE
        ok := guard.release(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence);
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.cancel_request(text, text, bytea) IS
'Undoes the claim that open_request made with p_token, so that a retry can start at once. Call it if the result of
open_request was lost and the handler did not run. A key that was in doubt before the claim stays in doubt.
Returns false, and changes nothing, if there is no such claim. Raises IK001, IK002 and IK017.';

-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.close_request(
    p_scope        text,
    p_key          text,
    p_fence        text,
    p_recovered    boolean,
    p_target       text,
    p_request_hash bytea,
    p_status       int,
    p_headers      text,
    p_body         bytea,
    p_result       text DEFAULT 'by_status',
    p_transaction  text DEFAULT 'none',
    p_recovers     boolean DEFAULT false,
    p_store_408    boolean DEFAULT false,
    p_ttl_seconds  double precision DEFAULT 86400,
    p_schema       text DEFAULT NULL,
    OUT outcome    text,
    OUT status     int,
    OUT headers    text,
    OUT body       bytea
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_fence   bigint := p_fence::bigint;
    v_headers jsonb := p_headers::jsonb;
    v_result  guard.result;
BEGIN
    IF (p_result = 'by_status' AND p_status BETWEEN 200 AND 306 OR p_result = 'success' AND p_status BETWEEN 100 AND 599)
        AND p_transaction IN ('committing', 'none', 'open')
    THEN
        outcome := guard.complete_request(p_scope, p_key, v_fence, p_status, v_headers, p_body, false);
        IF outcome = 'completed' THEN
            status := 0;
            headers := '{}';
            RETURN;
        END IF;
    END IF;

    v_result := guard.end_request(
        p_scope => p_scope, p_key => p_key, p_fence => v_fence, p_recovered => p_recovered, p_target => p_target,
        p_request_hash => p_request_hash, p_status => p_status, p_headers => v_headers, p_body => p_body,
        p_result => coalesce(p_result, 'by_status'), p_transaction => CASE p_transaction WHEN 'committing' THEN 'open' ELSE p_transaction END,
        p_recovers => p_recovers, p_store_408 => p_store_408, p_ttl => make_interval(secs => p_ttl_seconds));
    v_result := guard.check_replay(p_scope, p_key, p_schema, v_result);
    outcome := v_result.outcome;
    IF p_transaction = 'committing' AND outcome <> 'completed' THEN
        RAISE EXCEPTION 'the response was not stored (%), so this transaction must not commit', outcome USING ERRCODE = 'IK019';
    END IF;
    IF outcome <> 'replay' THEN
        v_result := NULL;
    END IF;
    status := coalesce(v_result.response_status, 0);
    headers := coalesce(v_result.response_headers::text, '{}');
    body := v_result.response_body;
END;
$function$;

COMMENT ON FUNCTION guard.close_request(text, text, text, boolean, text, bytea, int, text, bytea, text, text, boolean, boolean, double precision, text) IS
'Ends a request that open_request claimed. It is safe to repeat. p_headers is a JSON object, and a null p_body means that
the response was too large to store. p_result is one of:
  success    Store the response. The handler''s rows commit with it.
  failure    Store the response, such as a decline. The handler''s rows roll back.
  no_effect  Release the key, unless it has recorded effects or an earlier attempt may have done the work.
  unknown    Leave the key in doubt and record that it may have effects.
  by_status  307 and 308 are a router''s redirects, and mean no_effect. 401, 425, 429 and 5xx are errors, and so is 408
             unless p_store_408 is set. Any other status means success below 400 and failure from 400.
p_transaction is one of:
  open        This call is inside the handler''s transaction. Commit only if the outcome is completed. Otherwise, or if the
              commit fails, roll back and call again with ended.
  committing  The same, but any other outcome raises IK019. COMMIT can therefore be sent without waiting for the result.
  ended       The transaction rolled back. An error or a success releases the key, unless it has recorded effects or
              p_recovers is set.
  none        The handler used no transaction of the guard. An error is treated as unknown.
A key with a note is released only if its first attempt passes no_effect as p_result.
With p_recovers, an error with status 408, 503 or 504 keeps the lease until it expires, because the handler may still be running.
The outcome is one of:
  completed, released, abandoned  Send the handler''s response.
  replay                          Send the status, headers and body of this result.
  conflict                        Another attempt took the key over. Respond with 409.
  other_schema                    Another attempt completed the key under another p_schema. Respond with 422.
  failed                          The handler''s transaction did not commit. Respond with 500.
Raises IK016 for another p_transaction, IK018 for another p_result, and the errors of complete.';

-- Locks: the rows that it completes. It skips locked rows, so it never waits and cannot deadlock.
-- Plans: a query plan that was cached while the table was small could scan a whole index, even after the table has
-- grown. The planner settings below and the LATERAL subquery force one index lookup per key instead.
CREATE OR REPLACE FUNCTION guard.close_requests(
    p_scopes   text[],
    p_keys     text[],
    p_fences   text[],
    p_statuses int[],
    p_headers  text[],
    p_bodies   bytea[]
)
RETURNS TABLE (member int, outcome text, status int, headers text, body bytea)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_fences  bigint[] := p_fences::bigint[];
    v_headers jsonb[] := p_headers::jsonb[];
BEGIN
    IF guard.is_distributed() THEN
        RETURN;
    END IF;
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    RETURN QUERY
    UPDATE guard.idempotency_keys AS k
       SET response_status = m.status,
           response_headers = m.headers,
           response_body = m.body,
           completed_at = v_now,
           note = CASE WHEN k.created_at <> k.locked_at THEN k.note END, -- see drop_note
           expires_at = (k.expires_at AT TIME ZONE interval '0' + (v_now - k.locked_at)) AT TIME ZONE interval '0'
      FROM unnest(p_scopes, p_keys, v_fences, p_statuses, v_headers, p_bodies)
           WITH ORDINALITY AS m (scope, key, fence, status, headers, body, position),
           LATERAL (SELECT o.ctid AS address
                      FROM guard.idempotency_keys AS o
                     WHERE o.scope = m.scope AND o.key = m.key AND o.fence = m.fence AND o.completed_at IS NULL
                       FOR NO KEY UPDATE SKIP LOCKED) AS held
     WHERE k.ctid = held.address
       AND m.status BETWEEN 100 AND 599 AND jsonb_typeof(m.headers) = 'object' AND m.body IS NOT NULL
    RETURNING m.position::int, 'completed', 0, '{}', NULL::bytea;
END;
$function$;

COMMENT ON FUNCTION guard.close_requests(text[], text[], text[], int[], text[], bytea[]) IS
'Stores the responses of a batch in one statement, as close_request does with p_result = success. The arrays have one
element per request, and member is the position of a request in them, from 1. A request gets no row if its key is locked,
its fencing token is stale, its arguments are invalid, or the table is distributed: call close_request for it after this
transaction has ended. A fencing token that is no bigint, or headers that are no jsonb, raise an error for the whole batch.';

-- PostgreSQL's work for a call grows with its arguments and results, so a success has this short call of its own.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.complete_request(
    p_scope      text,
    p_key        text,
    p_fence      bigint,
    p_status     int,
    p_headers    jsonb,
    p_body       bytea,
    p_committing boolean DEFAULT false
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_result guard.result;
BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    -- A fast path for the lease holder. It writes the same row as end_request.
    IF p_status BETWEEN 100 AND 599 AND p_body IS NOT NULL AND jsonb_typeof(p_headers) = 'object'
        AND current_setting('transaction_isolation') = 'read committed'
    THEN
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_status,
               response_headers = p_headers,
               response_body = p_body,
               completed_at = v_now,
               note = CASE WHEN k.created_at <> k.locked_at THEN k.note END, -- see drop_note
               expires_at = (k.expires_at AT TIME ZONE interval '0' + (v_now - k.locked_at)) AT TIME ZONE interval '0'
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL;
        IF FOUND THEN
            RETURN 'completed';
        END IF;
    END IF;

    v_result := guard.end_request(
        p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_recovered => false, p_target => NULL,
        p_request_hash => NULL, p_status => p_status, p_headers => p_headers, p_body => p_body,
        p_result => 'success', p_transaction => 'open', p_recovers => false, p_store_408 => false, p_ttl => NULL);
    IF p_committing AND v_result.outcome <> 'completed' THEN
        RAISE EXCEPTION 'the response was not stored, so this transaction must not commit' USING ERRCODE = 'IK019';
    END IF;
    RETURN v_result.outcome;
END;
$function$;

COMMENT ON FUNCTION guard.complete_request IS
'The short form of close_request for a success. It is safe to repeat, and returns one of:
  completed  This attempt''s response is stored.
  conflict   The attempt has lost its claim. Roll back the handler''s transaction, if any, and call close_request.
With p_committing, it raises IK019 instead of returning conflict, so COMMIT can be sent without waiting for the result.
Raises the errors of complete.';

-- Locks: the same as extend.
CREATE OR REPLACE FUNCTION guard.extend_request(p_scope text, p_key text, p_fence text, p_lease_seconds double precision, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    ok := guard.extend(p_scope => p_scope, p_key => p_key, p_fence => p_fence::bigint, p_lease => make_interval(secs => p_lease_seconds));
END;
$function$;

COMMENT ON FUNCTION guard.extend_request(text, text, text, double precision) IS
'The same as extend, for a claim that open_request made.';

-- Locks: the same as hold.
CREATE OR REPLACE FUNCTION guard.hold_request(p_scope text, p_key text, p_fence text, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    ok := guard.hold(p_scope => p_scope, p_key => p_key, p_fence => p_fence::bigint);
END;
$function$;

COMMENT ON FUNCTION guard.hold_request(text, text, text) IS
'The same as hold, for a claim that open_request made.';

-- Locks: the same as open_request_with_note, which decides everything.
CREATE OR REPLACE FUNCTION guard.open_request(
    p_scope            text,
    p_key              text,
    p_target           text,
    p_request_hash     bytea,
    p_previous_hash    bytea DEFAULT NULL,
    p_token            bytea DEFAULT NULL,
    p_recovers         boolean DEFAULT false,
    p_transactional    boolean DEFAULT false,
    p_lease_seconds    double precision DEFAULT 60,
    p_ttl_seconds      double precision DEFAULT 86400,
    p_schema           text DEFAULT NULL,
    OUT outcome        text,
    OUT status         int,
    OUT headers        text,
    OUT body           bytea,
    OUT fence          text,
    OUT recovered      boolean,
    OUT downstream_key text,
    OUT check_first    boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_claim guard.opened_request;
BEGIN
    v_claim := guard.open_request_with_note(p_scope, p_key, p_target, p_request_hash, p_previous_hash, p_token, p_recovers,
                                            p_transactional, p_lease_seconds, p_ttl_seconds, p_schema, NULL);
    outcome := v_claim.outcome;
    status := v_claim.status;
    headers := v_claim.headers;
    body := v_claim.body;
    fence := v_claim.fence;
    recovered := v_claim.recovered;
    downstream_key := CASE WHEN outcome = 'claimed' THEN v_claim.downstream_key ELSE '' END;
    check_first := v_claim.check_first;
END;
$function$;

COMMENT ON FUNCTION guard.open_request(text, text, text, bytea, bytea, bytea, boolean, boolean, double precision, double precision, text) IS
'Claims the key of an HTTP request as a row, which you commit before the work. End the request with close_request. The outcome is one of:
  claimed   Run the handler. Pass fence and recovered to the later calls.
  replay    Send the stored status, headers (a JSON object) and body.
  conflict  Another attempt is running. Respond with 409.
  mismatch  The key was used for a different request. Respond with 422.
  in_doubt  An earlier attempt may have done the work. Respond with 409.
p_target is the method, path and query, of any length. p_previous_hash also matches a stored key, for callers whose
fingerprint has changed. p_token is 16 random bytes for cancel_request. A key whose earlier attempt did not finish is claimed
again, with recovered = true, if p_recovers is set, or if p_transactional is set and the key has no recorded effects.
check_first means that the work may already be done: the key is recovered, or p_recovers is set and is_recovering is true.
p_schema is the current_schema() of the connection that does the work. A key that was claimed with one is neither replayed nor
taken over with another. That gives the outcome other_schema: respond with 422, and add the tenant to the scope.
downstream_key is a UUID that is the same for every attempt at this request.
Raises IK001 to IK006 and IK017 for invalid arguments, and 55P03 after waiting 250 ms for a lock.';

-- Locks: the same as claim_key. With p_transactional, this function may first take advisory locks on the key, to
-- detect a duplicate that is running through enter_request (see lock_key). The short lock_timeout keeps a blocked call
-- from claiming the key long after its caller gave up.
CREATE OR REPLACE FUNCTION guard.open_request_with_note(
    p_scope         text,
    p_key           text,
    p_target        text,
    p_request_hash  bytea,
    p_previous_hash bytea DEFAULT NULL,
    p_token         bytea DEFAULT NULL,
    p_recovers      boolean DEFAULT false,
    p_transactional boolean DEFAULT false,
    p_lease_seconds double precision DEFAULT 60,
    p_ttl_seconds   double precision DEFAULT 86400,
    p_schema        text DEFAULT NULL,
    p_note          text DEFAULT NULL
)
RETURNS guard.opened_request
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_fence    bigint;
    v_row      record;
    v_key      guard.idempotency_keys;
    v_path     text;
    v_note     jsonb;
    v_due      timestamptz;
    v_deadline timestamptz;
    v_claim    guard.result;
    v_opened   guard.opened_request;
BEGIN
    -- Fast paths for a new key and for a replay, if the arguments are ordinary. They give the same result as claim_key.
    -- PL/pgSQL prepares each expression again in every transaction, so they use as few expressions as possible.
    IF '' NOT IN (p_scope, p_key, p_target) AND octet_length(p_scope || p_key) <= 255 AND octet_length(p_target) <= 2048
        AND octet_length(p_request_hash) = 32 AND coalesce(octet_length(p_token), 16) = 16
        AND p_lease_seconds BETWEEN 0.001 AND 86400 AND p_ttl_seconds BETWEEN p_lease_seconds AND 300000000
    THEN
        IF p_note IS NOT NULL THEN
            v_note := guard.read_note(p_note, 'p_note');
            v_due := v_now + p_lease_seconds * interval '1 second';
            v_deadline := v_now + 10 * (p_lease_seconds * interval '1 second');
        END IF;
        -- Look the key up before inserting it, because the insert would wait for any transaction that is changing the
        -- key's row. Skip the lookup under SERIALIZABLE: it could cause serialization failures between requests with
        -- unrelated keys (see claim_key).
        IF current_setting('transaction_isolation') <> 'serializable' THEN
            SELECT k.response_status, k.response_headers, k.response_body, k.expires_at, k.request_hash, k.request_path, k.app_schema
              INTO v_row
              FROM guard.idempotency_keys AS k
             WHERE k.scope = p_scope AND k.key = p_key;
        END IF;
        IF FOUND THEN
            IF v_row.response_status IS NOT NULL AND v_row.expires_at > v_now
                AND v_row.request_hash = p_request_hash AND v_row.request_path = p_target AND (v_row.app_schema <> p_schema) IS NOT TRUE
            THEN
                IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
                    PERFORM pg_logical_emit_message(true, 'payonce', '');
                END IF;
                RETURN ROW('replay', v_row.response_status, v_row.response_headers::text, v_row.response_body,
                           '0', false, '', false, 0, false)::guard.opened_request;
            END IF;
        -- With p_transactional, another session may be running this request through enter_request. That session would
        -- hold the key's "presence" advisory lock (see lock_key), so insert the row only if that lock is free.
        ELSIF (CASE WHEN p_transactional THEN pg_try_advisory_xact_lock(hashtextextended(p_key, hashtextextended(p_scope, 1))) ELSE true END) THEN
            IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
                SET LOCAL synchronous_commit = on;
            END IF;
            v_fence := (date_part('epoch', v_now) * 1000000)::bigint;
            INSERT INTO guard.idempotency_keys AS k (
                scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at,
                claim_token, app_schema, note, deadline, due_at)
            VALUES (
                p_scope, p_key, p_target, p_request_hash, v_fence, v_now, v_now + p_lease_seconds * interval '1 second',
                v_now, v_now + p_ttl_seconds * interval '1 second', p_token, p_schema, v_note, v_deadline, v_due)
            ON CONFLICT (scope, key) DO NOTHING;
            IF FOUND THEN
                IF clock_timestamp() - v_now > p_lease_seconds * interval '0.1 seconds' THEN -- see claim_key
                    PERFORM guard.extend_request(p_scope => p_scope, p_key => p_key, p_fence => v_fence::text, p_lease_seconds => p_lease_seconds);
                END IF;
                RETURN ROW(
                    'claimed', 0, '{}', NULL, v_fence::text, false,
                    -- This repeats the formula of guard.downstream_key, to save the nested call.
                    overlay(overlay(
                        left(encode(sha256(convert_to(ARRAY[p_scope, p_key, p_target]::text, 'UTF8') || p_request_hash), 'hex'), 32)
                        PLACING '8' FROM 13) PLACING '8' FROM 17)::uuid::text,
                    CASE WHEN p_recovers OR p_note IS NOT NULL
                         THEN guard.is_recovering(make_interval(secs => p_ttl_seconds)) ELSE false END,
                    v_fence / 1e6::float8, false)::guard.opened_request;
            END IF;
        END IF;
    END IF;

    IF octet_length(p_token) <> 16 THEN
        RAISE EXCEPTION 'p_token must be 16 random bytes, or null' USING ERRCODE = 'IK017';
    END IF;
    IF p_note IS NOT NULL THEN
        v_note := guard.read_note(p_note, 'p_note');
    END IF;
    v_path := guard.request_path(p_target);
    -- Another server may be running this request through enter_request, which takes advisory locks on the key instead
    -- of writing a row. Check for those locks, unless the key has a row with an active lease: claim_key then
    -- refuses the request anyway.
    IF (CASE WHEN p_transactional IS NOT TRUE THEN false
             WHEN current_setting('transaction_isolation') <> 'serializable' AND guard.is_held(p_scope, p_key) THEN false
             ELSE NOT guard.lock_key(p_scope, p_key, p_target, p_request_hash, p_lease_seconds, v_now, 'share') END)
    THEN
        v_claim := guard.refuse_locked_key(p_scope, p_key, p_target, p_request_hash, p_previous_hash);
    ELSE
        v_claim := guard.claim_key(
            p_scope => p_scope, p_key => p_key, p_request_path => v_path, p_request_hash => p_request_hash,
            p_lease => make_interval(secs => least(p_lease_seconds, p_ttl_seconds)), p_ttl => make_interval(secs => p_ttl_seconds),
            p_retry => CASE WHEN p_recovers THEN 'recovers' WHEN p_transactional THEN 'transactional' ELSE 'never' END,
            p_previous_hash => p_previous_hash, p_token => p_token, p_schema => p_schema, p_note => v_note);
    END IF;
    v_claim := guard.check_replay(p_scope, p_key, p_schema, v_claim);
    v_opened := ROW(v_claim.outcome, coalesce(v_claim.response_status, 0), coalesce(v_claim.response_headers::text, '{}'),
                    v_claim.response_body, coalesce(v_claim.fence, 0)::text, v_claim.recovered, '', v_claim.recovered, 0,
                    v_claim.outcome = 'in_doubt')::guard.opened_request;
    IF v_claim.recovered OR v_claim.outcome = 'mismatch' THEN
        SELECT * INTO v_key FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
        IF v_claim.outcome = 'mismatch' AND FOUND AND v_key.completed_at IS NULL AND (v_key.app_schema <> p_schema) IS NOT TRUE THEN
            v_opened.in_doubt := NOT guard.is_held(p_scope, p_key);
        END IF;
        IF v_claim.recovered OR v_opened.in_doubt THEN
            v_opened.downstream_key := guard.downstream_key(p_scope, p_key, v_key.request_path, v_key.request_hash);
            v_opened.first_attempt_at := date_part('epoch', v_key.created_at);
        END IF;
    ELSIF v_claim.outcome = 'claimed' THEN
        v_opened.downstream_key := guard.downstream_key(p_scope, p_key, v_path, p_request_hash);
        -- A new row's fencing token is the time of its claim.
        v_opened.first_attempt_at := greatest(date_part('epoch', v_now), v_claim.fence / 1e6::float8);
        IF p_recovers OR p_note IS NOT NULL THEN
            v_opened.check_first := guard.is_recovering(make_interval(secs => p_ttl_seconds));
        END IF;
    END IF;
    RETURN v_opened;
END;
$function$;

COMMENT ON FUNCTION guard.open_request_with_note IS
'The same as open_request, with a note and two more results. p_note is null, or a JSON object of at most 2048 bytes that says
what the key is for. Unless its first attempt succeeds or reports no_effect, such a key is kept until it is reconciled: see
next_doubt. A retry of it runs only with p_recovers, and only if ten leases from now are within 23 hours of the first attempt.
A retry keeps the first note, or adds its own if there is none. A note affects check_first as p_recovers does.
in_doubt is true for the outcome in_doubt, and for a mismatch with a key that is in doubt. downstream_key is then that of the
unfinished attempt. first_attempt_at is in seconds since 1970, and 0 unless the key is claimed or in doubt.
Raises the errors of open_request, and IK020 for an invalid note.';

-- Locks: the rows that it inserts, in the order of scope and key, so two batches cannot deadlock. If any request sets
-- p_recovers, it also calls detect_loss, which may lock the row of guard.continuity.
-- Waits: for that row, and for a transaction that is inserting one of the same keys.
CREATE OR REPLACE FUNCTION guard.open_requests(
    p_scopes         text[],
    p_keys           text[],
    p_targets        text[],
    p_request_hashes bytea[],
    p_tokens         bytea[],
    p_recovers       boolean[],
    p_lease_seconds  double precision[],
    p_ttl_seconds    double precision[]
)
RETURNS TABLE (member int, outcome text, status int, headers text, body bytea, fence text, recovered boolean, check_first boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET plan_cache_mode = force_generic_plan
SET jit = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_fence    bigint := (date_part('epoch', v_now) * 1000000)::bigint;
    v_valid    int[];
    v_member   int;
    v_inserted text[];
    v_name     text;
    v_elapsed  double precision;
    v_lost     double precision;
    v_row      guard.idempotency_keys;
    v_known    guard.result;
BEGIN
    -- The loop below indexes the arrays, so they must all run from 1 to the same length.
    IF (array_lower(p_keys, 1) = 1 AND array_ndims(p_keys) = 1 AND array_dims(p_keys) = ALL (ARRAY[
            array_dims(p_scopes), array_dims(p_targets), array_dims(p_request_hashes), array_dims(p_tokens),
            array_dims(p_recovers), array_dims(p_lease_seconds), array_dims(p_ttl_seconds)])) IS NOT TRUE
        OR guard.is_distributed()
    THEN
        RETURN;
    END IF;
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    WITH valid AS (
        SELECT m.*
          FROM unnest(p_scopes, p_keys, p_targets, p_request_hashes, p_tokens, p_lease_seconds, p_ttl_seconds)
               WITH ORDINALITY AS m (scope, key, target, hash, token, lease, ttl, position)
         WHERE '' NOT IN (m.scope, m.key, m.target) AND octet_length(m.scope) <= 255 AND octet_length(m.key) <= 255
           AND octet_length(m.target) <= 2048 AND octet_length(m.hash) = 32 AND coalesce(octet_length(m.token), 16) = 16
           AND m.lease BETWEEN 0.001 AND 86400 AND m.ttl BETWEEN m.lease AND 300000000
    ), inserted AS (
        INSERT INTO guard.idempotency_keys AS k (
            scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at, claim_token)
        SELECT m.scope, m.key, m.target, m.hash, v_fence,
               v_now, v_now + make_interval(secs => m.lease), v_now, v_now + make_interval(secs => m.ttl), m.token
          FROM valid AS m
         -- Filter out existing keys first, because ON CONFLICT would wait for any transaction that is changing one of
         -- them. OFFSET 0 makes the planner do one index lookup per key instead of a join.
         WHERE NOT EXISTS (SELECT 1 FROM guard.idempotency_keys AS o WHERE o.scope = m.scope AND o.key = m.key OFFSET 0)
         ORDER BY m.scope COLLATE "C", m.key COLLATE "C", m.position
        ON CONFLICT (scope, key) DO NOTHING
        RETURNING k.scope, k.key
    )
    SELECT ARRAY(SELECT m.position::int FROM valid AS m ORDER BY m.position),
           ARRAY(SELECT ARRAY[i.scope, i.key]::text FROM inserted AS i)
      INTO v_valid, v_inserted;

    v_elapsed := date_part('epoch', clock_timestamp() - v_now);
    IF true = ANY (p_recovers) THEN
        v_lost := date_part('epoch', v_now - guard.detect_loss()); -- see is_recovering
    END IF;
    IF cardinality(v_inserted) = cardinality(p_keys) AND v_elapsed * 10 < ALL (p_lease_seconds) THEN
        RETURN QUERY
        SELECT m.position::int, 'claimed', 0, '{}', NULL::bytea, v_fence::text, false, coalesce(m.recovers AND v_lost < m.ttl, false)
          FROM unnest(p_recovers, p_ttl_seconds) WITH ORDINALITY AS m (recovers, ttl, position);
        RETURN;
    END IF;

    IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    recovered := false;
    FOREACH v_member IN ARRAY v_valid LOOP
        member := v_member;
        status := 0;
        headers := '{}';
        body := NULL;
        v_name := ARRAY[p_scopes[member], p_keys[member]]::text;
        IF v_name = ANY (v_inserted) THEN
            -- If several requests in the batch have the same key, only the first one has claimed it.
            v_inserted := array_remove(v_inserted, v_name);
            outcome := 'claimed';
            fence := v_fence::text;
            check_first := coalesce(p_recovers[member] AND v_lost < p_ttl_seconds[member], false);
            IF v_elapsed * 10 > p_lease_seconds[member] THEN -- see claim_key
                PERFORM guard.extend_request(p_scope => p_scopes[member], p_key => p_keys[member], p_fence => fence,
                                             p_lease_seconds => p_lease_seconds[member]);
            END IF;
        ELSE
            v_now := clock_timestamp();
            SELECT * INTO v_row
              FROM guard.idempotency_keys AS k
             WHERE k.scope = p_scopes[member] AND k.key = p_keys[member];
            -- Skip a key whose lease or TTL has expired. Taking it over could mean waiting for the row's lock, which
            -- would delay the whole batch.
            CONTINUE WHEN (CASE WHEN v_row.completed_at IS NULL THEN v_row.lease_until ELSE v_row.expires_at END > v_now) IS NOT TRUE;
            fence := '0';
            check_first := false;
            v_known := guard.classify_key(v_row, p_targets[member], p_request_hashes[member], NULL, v_now, NULL);
            outcome := v_known.outcome;
            status := coalesce(v_known.response_status, 0);
            headers := coalesce(v_known.response_headers::text, '{}');
            body := v_known.response_body;
        END IF;
        RETURN NEXT;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION guard.open_requests(text[], text[], text[], bytea[], bytea[], boolean[], double precision[], double precision[]) IS
'Runs open_request for a batch, in one statement. The arrays have one element per request, and member is the position of a
request in them, from 1. The same key may occur more than once. A request gets no row if it needs a takeover, has unusual
or invalid arguments, or the table is distributed: call open_request for it after this transaction has ended.
Unlike open_request, it returns no downstream key. Arrays of different lengths are invalid arguments.
Raises 55P03 after waiting 250 ms for a transaction that is inserting one of the keys.';

-- Locks: the key's row, until the handler's transaction ends. A server that tries to take the key over meanwhile must
-- wait. If the handler commits, that server sees that has_effects is set.
CREATE OR REPLACE FUNCTION guard.record_commit(p_scope text, p_key text, p_fence text, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_fence   bigint := p_fence::bigint;
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => v_fence);
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => v_fence);
        UPDATE guard.idempotency_keys AS k
           SET has_effects = true
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        UPDATE guard.idempotency_keys AS k
           SET has_effects = true
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = v_fence
           AND k.completed_at IS NULL;
    END IF;
    ok := FOUND;
END;
$function$;

COMMENT ON FUNCTION guard.record_commit(text, text, text) IS
'Records that the key has effects. Call it in the handler''s transaction, just before a commit that does not store the
response. After that commit, a failure or crash leaves the key in doubt instead of running the handler again.
Returns false if the key was taken over, completed or deleted: roll back in that case. Raises IK001, IK002 and IK007.';

-- Above READ COMMITTED, a write to the key's row would fail the handler's commit, and under SERIALIZABLE even a read
-- could. So a renewal never touches that row, and no ending touches the renewals.
-- Locks: the renewal's row.
CREATE OR REPLACE FUNCTION guard.renew_request(
    p_scope         text,
    p_key           text,
    p_fence         text,
    p_lease_seconds double precision,
    OUT ok          boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_fence bigint := p_fence::bigint;
    v_until timestamptz;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => v_fence);
    IF (p_lease_seconds > 0 AND p_lease_seconds <= 86400) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_lease_seconds must be more than 0 and at most 86400' USING ERRCODE = 'IK005';
    END IF;
    v_until := clock_timestamp() + make_interval(secs => p_lease_seconds);
    INSERT INTO guard.renewals AS r (scope, key, fence, lease_until)
    VALUES (p_scope, p_key, v_fence, v_until)
    ON CONFLICT (scope, key, fence) DO UPDATE SET lease_until = greatest(r.lease_until, excluded.lease_until);
    ok := true;
END;
$function$;

COMMENT ON FUNCTION guard.renew_request(text, text, text, double precision) IS
'Holds a claimed key for at least p_lease_seconds from now. Call it on another connection than the handler''s transaction.
Unlike extend_request, it cannot make that transaction fail, and it does not tell whether the caller still holds the key: ok is
always true. It has no effect after the attempt was ended or taken over. Raises IK001, IK002, IK005 and IK007.';

-- Refuses to replay a response that was stored under another application schema. An application may have one schema
-- per tenant, and forget to put the tenant in the scope. Without this check, one tenant could get another's response.
-- Locks: none.
CREATE OR REPLACE FUNCTION guard.check_replay(
    p_scope  text,
    p_key    text,
    p_schema text,
    p_result guard.result
)
RETURNS guard.result
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row     guard.idempotency_keys;
    v_refusal guard.result;
BEGIN
    IF p_result.outcome <> 'replay' OR p_schema IS NULL THEN
        RETURN p_result;
    END IF;
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    IF v_row.app_schema <> p_schema THEN
        v_refusal.outcome := 'other_schema';
    ELSIF (v_row.response_status, v_row.response_headers, v_row.response_body)
          IS DISTINCT FROM (p_result.response_status, p_result.response_headers, p_result.response_body)
    THEN
        -- The row was deleted or replaced after the caller read p_result from it, so it is no longer possible to check
        -- which application schema stored that response.
        v_refusal.outcome := 'conflict';
    ELSE
        RETURN p_result;
    END IF;
    v_refusal.recovered := false;
    RETURN v_refusal;
END;
$function$;

COMMENT ON FUNCTION guard.check_replay(text, text, text, guard.result) IS
'Internal: returns p_result, unless it replays a response that was stored under another schema than p_schema.';

-- Decides whether a request runs, is replayed or is refused. Every way to claim a key ends here, apart from the fast
-- paths for a new key and a replay.
-- Locks: the key's row, unless the outcome is replay, conflict or mismatch. Those outcomes write nothing.
-- Waits: only for another open transaction that has claimed or changed this key. Set lock_timeout to limit that wait.
-- Standbys: if a commit's wait for the synchronous standby was cancelled, its rows are visible here, but a failover can
-- still lose them. A function that bases its result on a row without writing to it therefore emits an empty WAL
-- message. The caller's commit then waits until the standby has everything before that message, including the row.
-- Durability: a claim that a crash loses would let its retry do the work again. Every function that writes a claim,
-- a response or a decision therefore makes its transaction wait for the disk, even if synchronous_commit is off.
-- Plans: a session caches its query plans, and a plan that was made while the table was small may scan the whole table.
-- Every function that looks up one key therefore turns enable_seqscan off.
CREATE OR REPLACE FUNCTION guard.claim_key(
    p_scope         text,
    p_key           text,
    p_request_path  text,
    p_request_hash  bytea,
    p_lease         interval,
    p_ttl           interval,
    p_retry         text,
    p_previous_hash bytea DEFAULT NULL,
    p_token         bytea DEFAULT NULL,
    p_schema        text DEFAULT NULL,
    p_note          jsonb DEFAULT NULL
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row      guard.idempotency_keys;
    v_now      timestamptz;
    v_fence    bigint;
    v_result   guard.result;
    v_due      timestamptz;
    v_deadline timestamptz;
    -- Under SERIALIZABLE a lookup locks a whole index page, so claims of two different new keys could fail each other.
    -- At that isolation level, the insert is therefore tried before the lookup.
    v_look     boolean := current_setting('transaction_isolation') <> 'serializable';
BEGIN
    IF (p_lease > interval '0' AND p_lease <= interval '1 day' AND p_ttl >= p_lease AND p_ttl <= interval '3600 days') IS NOT TRUE THEN
        PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                  p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
    END IF;

    IF current_setting('synchronous_commit') = 'off' THEN
        SET LOCAL synchronous_commit = on;
    END IF;

    -- The loop repeats only if another transaction changed the key between two statements.
    FOR v_turn IN 1..100 LOOP
        v_now := clock_timestamp();

        IF v_look THEN
            SELECT * INTO v_row
              FROM guard.idempotency_keys AS k
             WHERE k.scope = p_scope AND k.key = p_key;

            IF FOUND THEN
                v_result := guard.classify_key(v_row, p_request_path, p_request_hash, p_previous_hash, v_now, NULL);
                IF v_result.outcome NOT IN ('replay', 'conflict') THEN
                    PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                              p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
                    IF v_result.outcome <> 'mismatch' AND v_row.completed_at IS NULL THEN
                        v_result := guard.classify_key(
                            v_row, p_request_path, p_request_hash, p_previous_hash, v_now,
                            guard.find_renewal(p_scope, p_key, nullif(v_row.fence, v_row.abandoned_fence)));
                    END IF;
                END IF;
                IF v_result.outcome IN ('replay', 'conflict', 'mismatch') THEN
                    IF current_setting('synchronous_standby_names') <> '' THEN
                        PERFORM pg_logical_emit_message(true, 'payonce', '');
                    END IF;
                    RETURN v_result;
                END IF;

                -- The lease or the TTL has expired. Take the row over, unless it changed since it was read.
                PERFORM 1
                  FROM guard.idempotency_keys AS k
                 WHERE k.scope = p_scope AND k.key = p_key
                   AND k.fence = v_row.fence
                   AND k.lease_until = v_row.lease_until
                   AND k.expires_at = v_row.expires_at
                   AND (k.completed_at IS NULL) = (v_row.completed_at IS NULL)
                   AND (k.note IS NULL)::int = (v_row.note IS NULL)::int
                   FOR NO KEY UPDATE;
                CONTINUE WHEN NOT FOUND;
                RETURN guard.take_over(
                    p_scope => p_scope, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
                    p_lease => p_lease, p_ttl => p_ttl, p_retry => p_retry, p_token => p_token, p_schema => p_schema,
                    p_note => p_note, p_same => v_result.outcome <> 'vacant', p_expired => v_result.outcome <> 'lapsed');
            END IF;
        END IF;

        -- The key may be new, so validate the arguments before inserting it. A text that is short in bytes is also
        -- short in characters, so this cheap test lets the usual arguments skip check_claim.
        IF ('' NOT IN (p_scope, p_key, p_request_path) AND octet_length(p_scope || p_key || p_request_path) <= 255
            AND octet_length(p_request_hash) = 32) IS NOT TRUE
        THEN
            PERFORM guard.check_claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                                      p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
        END IF;
        IF p_note IS NOT NULL THEN
            v_deadline := v_now + 10 * p_lease;
            v_due := v_now + p_lease;
        END IF;
        INSERT INTO guard.idempotency_keys AS k (
            scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at,
            claim_token, app_schema, note, deadline, due_at)
        VALUES (
            p_scope, p_key, p_request_path, p_request_hash,
            (date_part('epoch', v_now) * 1000000)::bigint,
            v_now, v_now + p_lease, v_now, v_now + p_ttl, p_token, p_schema, p_note, v_deadline, v_due)
        ON CONFLICT (scope, key) DO NOTHING
        RETURNING k.fence INTO v_fence;

        IF FOUND THEN
            v_result.recovered := false;
            EXIT;
        END IF;
        v_look := true;
    END LOOP;

    IF v_fence IS NULL THEN
        RAISE EXCEPTION 'the key changed hands 100 times during one claim; try again' USING ERRCODE = 'IK010';
    END IF;
    -- If the write waited for another transaction, part of the lease has already passed, so restart the lease.
    IF clock_timestamp() > v_now + p_lease / 10 THEN
        PERFORM guard.extend(p_scope => p_scope, p_key => p_key, p_fence => v_fence, p_lease => p_lease);
    END IF;
    v_result.outcome := 'claimed';
    v_result.fence := v_fence;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.claim_key IS
'Internal: the rules of claim and open_request. take_over describes p_retry.';

-- Decides what a key's row means for a request that wants the key. The outcome is one of:
--   replay    The row has this request's response.
--   conflict  An attempt at this request holds the key.
--   mismatch  The key belongs to another request.
--   lapsed    An attempt at this request has lost its lease without finishing.
--   expired   The key's TTL has ended, and it was used for this request.
--   vacant    The key's TTL has ended, and it was used for another request.
-- The last three are for take_over to decide. p_renewed_until is the end of a renewal, which the row does not show.
-- p_row is a record, because a function with the table's row type would be dropped when Citus rebuilds the table.
CREATE OR REPLACE FUNCTION guard.classify_key(
    p_row           record,
    p_request_path  text,
    p_request_hash  bytea,
    p_previous_hash bytea,
    p_now           timestamptz,
    p_renewed_until timestamptz
)
RETURNS guard.result
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_row     guard.idempotency_keys := p_row;
    v_same    boolean := v_row.request_hash IN (p_request_hash, p_previous_hash)
                         AND v_row.request_path = p_request_path;
    v_until   timestamptz := greatest(v_row.lease_until, p_renewed_until);
    v_held    boolean := v_row.completed_at IS NULL AND v_until > p_now;
    v_outcome text;
BEGIN
    IF v_row.expires_at <= p_now AND v_row.note IS NULL AND NOT v_held THEN
        v_outcome := CASE WHEN v_same THEN 'expired' ELSE 'vacant' END;
    ELSIF v_same IS NOT TRUE THEN
        v_outcome := 'mismatch';
    ELSIF v_row.completed_at IS NOT NULL THEN
        RETURN ROW('replay', NULL, false, v_row.response_status, v_row.response_headers, v_row.response_body,
                   NULL)::guard.result;
    ELSIF v_held THEN
        RETURN ROW('conflict', NULL, false, NULL, NULL, NULL, guard.retry_after_ms(v_until - p_now))::guard.result;
    ELSE
        v_outcome := 'lapsed';
    END IF;
    RETURN ROW(v_outcome, NULL, false, NULL, NULL, NULL, NULL)::guard.result;
END;
$function$;

COMMENT ON FUNCTION guard.classify_key IS
'Internal: returns replay, conflict, mismatch, lapsed, expired or vacant for a key''s row.';

-- close_request documents these rules.
CREATE OR REPLACE FUNCTION guard.classify_result(
    p_result    text,
    p_status    int,
    p_store_408 boolean
)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN CASE
        WHEN p_result <> 'by_status' THEN p_result
        WHEN p_status IN (307, 308) THEN 'no_effect'
        -- These ask for a retry, so they cannot be stored. They do not prove that nothing was done, because a handler
        -- may pass on another service's status after it has charged.
        WHEN p_status IN (401, 425, 429) THEN 'error'
        WHEN p_status < 400 THEN 'success'
        WHEN p_status < 500 AND (p_status <> 408 OR p_store_408) THEN 'failure'
        ELSE 'error' END;
END;
$function$;

COMMENT ON FUNCTION guard.classify_result(text, int, boolean) IS
'Internal: what a handler''s response means: success, failure, no_effect, unknown or error.';

-- Derives the idempotency key that a handler sends to its provider. The formula must never change, or the provider
-- would mistake a retry for a new request. open_request has a copy of the formula.
CREATE OR REPLACE FUNCTION guard.downstream_key(p_scope text, p_key text, p_request_path text, p_request_hash bytea)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_digest text := encode(sha256(convert_to(ARRAY[p_scope, p_key, p_request_path]::text, 'UTF8') || p_request_hash), 'hex');
BEGIN
    RETURN overlay(overlay(left(v_digest, 32) PLACING '8' FROM 13) PLACING '8' FROM 17)::uuid::text;
END;
$function$;

COMMENT ON FUNCTION guard.downstream_key(text, text, text, bytea) IS
'Internal: a version 8 UUID that is the same for every attempt at one request.';

-- Decides what happens to a key after its handler has run: the response is stored, the key is released, or the key is
-- left in doubt. complete_request stores a success in its own fast path, and uses this function for everything else.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.end_request(
    p_scope        text,
    p_key          text,
    p_fence        bigint,
    p_recovered    boolean,
    p_target       text,
    p_request_hash bytea,
    p_status       int,
    p_headers      jsonb,
    p_body         bytea,
    p_result       text,
    p_transaction  text,
    p_recovers     boolean,
    p_store_408    boolean,
    p_ttl          interval
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_meaning   text := guard.classify_result(p_result, p_status, p_store_408);
    v_final     boolean := v_meaning IN ('success', 'failure');
    v_held      boolean := false;
    -- The response to store, and whether the claim that stores it followed an unfinished attempt.
    v_status    int := p_status;
    v_headers   jsonb := p_headers;
    v_body      bytea := p_body;
    v_recovered boolean := p_recovered;
    v_row       guard.idempotency_keys;
    v_result    guard.result;
BEGIN
    IF (p_transaction IN ('none', 'open', 'ended')) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_transaction must be none, open, committing or ended' USING ERRCODE = 'IK016';
    END IF;
    IF (p_result IN ('by_status', 'success', 'failure', 'no_effect', 'unknown')) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_result must be by_status, success, failure, no_effect or unknown' USING ERRCODE = 'IK018';
    END IF;
    IF p_transaction = 'open' AND v_meaning <> 'success' THEN
        v_result.outcome := 'failed';
        RETURN v_result;
    END IF;

    -- Store the response of a success or a final failure. The exception is a success whose transaction has rolled
    -- back, because its response would report rows that do not exist.
    IF v_final AND NOT (v_meaning = 'success' AND p_transaction = 'ended') THEN
        IF p_body IS NULL THEN
            v_status := 409;
            v_headers := jsonb_build_object('Content-Type', 'application/problem+json');
            v_body := convert_to(jsonb_build_object(
                'type', 'https://github.com/payonce/payonce/blob/main/docs/problems.md#answer_not_stored',
                'title', 'The work was done; its answer was too large to be stored',
                'detail', 'Only the first caller received the response. Look up the result instead of retrying.',
                'status', v_status, 'code', 'answer_not_stored', 'retry', 'never')::text, 'UTF8');
        END IF;
        IF v_meaning = 'success' THEN
            PERFORM guard.drop_note(p_scope, p_key, p_fence);
        END IF;
        v_result := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => p_fence,
                                   p_status => v_status, p_headers => v_headers, p_body => v_body);
        -- This attempt lost its claim, but its work is done. Claim the key again and store the response, unless another
        -- attempt is running or has finished.
        IF v_result.outcome <> 'completed' AND p_transaction = 'none' THEN
            v_result := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => guard.request_path(p_target),
                                    p_request_hash => p_request_hash, p_lease => least(p_ttl, interval '1 minute'),
                                    p_ttl => p_ttl, p_recovers => true);
            IF v_result.outcome = 'claimed' THEN
                v_recovered := v_result.recovered;
                v_result := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => v_result.fence,
                                           p_status => v_status, p_headers => v_headers, p_body => v_body);
            END IF;
        END IF;
        IF v_result.outcome = 'completed' THEN
            -- This attempt's failure proves nothing about the attempt before it.
            IF v_recovered AND v_meaning = 'failure' THEN
                PERFORM guard.record_dropped_doubt(p_scope, p_key, 'covered');
            END IF;
            v_result.response_body := NULL; -- the caller has it
            RETURN v_result;
        END IF;
        v_result := NULL;
    ELSE
        -- Lock before reading has_effects: the handler's own commit may still be in progress.
        v_held := guard.hold(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        IF v_held AND (v_meaning = 'unknown' OR v_meaning = 'error' AND p_transaction = 'none') THEN
            PERFORM guard.record_commit(p_scope => p_scope, p_key => p_key, p_fence => p_fence::text);
        END IF;
        SELECT * INTO v_row
          FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key AND k.fence = p_fence;

        v_result.outcome := 'abandoned';
        IF v_row.has_effects IS NOT TRUE AND v_meaning <> 'unknown'
            AND (v_meaning = 'no_effect' AND NOT p_recovered OR p_transaction = 'ended' AND NOT p_recovers)
            AND (v_row.note IS NULL OR p_result = 'no_effect' AND v_row.created_at = v_row.locked_at)
        THEN
            IF p_recovered AND v_held THEN
                PERFORM guard.record_dropped_doubt(p_scope, p_key, 'covered');
            END IF;
            PERFORM guard.release(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
            v_result.outcome := 'released';
        -- A timeout middleware may have sent this error while the handler is still running. Keep the lease in that
        -- case, or a retry would run concurrently with the handler.
        ELSIF (p_recovers AND v_meaning = 'error' AND p_status IN (408, 503, 504)) IS NOT TRUE THEN
            PERFORM guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        END IF;
    END IF;
    IF v_final THEN
        v_result.outcome := CASE WHEN v_held THEN 'failed' ELSE 'conflict' END;
    END IF;

    -- Return the stored response if there is one: another attempt may have completed the key, or a commit of this
    -- attempt that seemed to fail may have succeeded.
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    IF v_row.completed_at IS NOT NULL
        AND (v_row.fence = p_fence OR v_row.request_hash = p_request_hash AND v_row.request_path = guard.request_path(p_target))
    THEN
        IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
            PERFORM pg_logical_emit_message(true, 'payonce', '');
        END IF;
        v_result.outcome := CASE WHEN v_row.fence = p_fence THEN 'completed' ELSE 'replay' END;
        v_result.response_status := v_row.response_status;
        v_result.response_headers := v_row.response_headers;
        v_result.response_body := v_row.response_body;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.end_request(text, text, bigint, boolean, text, bytea, int, jsonb, bytea, text, text, boolean, boolean, interval) IS
'Internal: the rules of close_request.';

-- Reads an attempt's renewal before its key is taken from it.
-- Locks: none after it returns. Above READ COMMITTED, it waits for a renewal that is being committed.
CREATE OR REPLACE FUNCTION guard.find_renewal(p_scope text, p_key text, p_fence bigint)
RETURNS timestamptz
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_until  timestamptz;
    v_detail text;
BEGIN
    IF p_fence IS NULL THEN
        RETURN NULL;
    END IF;
    -- A lookup would miss a renewal that is newer than the snapshot, whereas an insert fails on it. The insert is
    -- rolled back, or it would block the next renewal.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        BEGIN
            INSERT INTO guard.renewals AS r (scope, key, fence, lease_until)
            VALUES (p_scope, p_key, p_fence, '-infinity')
            ON CONFLICT (scope, key, fence) DO NOTHING;
            IF FOUND THEN
                RAISE EXCEPTION 'undo the insert' USING ERRCODE = 'IK019';
            END IF;
        EXCEPTION
            WHEN SQLSTATE 'IK019' THEN
                RETURN NULL;
            WHEN serialization_failure THEN
                -- SERIALIZABLE also fails an insert because of what other transactions have read, which says nothing
                -- about a renewal. Only that error has a detail.
                GET STACKED DIAGNOSTICS v_detail = PG_EXCEPTION_DETAIL;
                IF v_detail <> '' THEN
                    RAISE;
                END IF;
                RETURN clock_timestamp() + interval '1 second';
        END;
    END IF;
    SELECT r.lease_until INTO v_until
      FROM guard.renewals AS r
     WHERE r.scope = p_scope AND r.key = p_key AND r.fence = p_fence;
    RETURN v_until;
END;
$function$;

COMMENT ON FUNCTION guard.find_renewal(text, text, bigint) IS
'Internal: returns until when the attempt renewed its lease, or null. A renewal that the snapshot hides counts as running.';

-- A key with a note needs no record, because its reconciler still examines it.
-- Locks: the caller has locked the key's row.
CREATE OR REPLACE FUNCTION guard.record_dropped_doubt(p_scope text, p_key text, p_reason text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_row guard.idempotency_keys;
BEGIN
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    IF FOUND AND v_row.note IS NULL THEN
        INSERT INTO guard.dropped_doubts AS d (
            scope, key, fence, reason, request_path, request_hash, first_attempt_at, dropped_at)
        VALUES (p_scope, p_key, v_row.fence, p_reason, v_row.request_path, v_row.request_hash, v_row.created_at, v_now)
        ON CONFLICT (scope, key, fence) DO NOTHING;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.record_dropped_doubt(text, text, text) IS
'Internal: keeps a trace of an unfinished attempt that its key will no longer show.';

-- Returns the value that the key's row stores for a request's method, path and
-- query. A long value is replaced by its hash.
CREATE OR REPLACE FUNCTION guard.request_path(p_target text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF char_length(p_target) > 2048 THEN
        -- Convert the text to bytes with decode, because convert_to is not immutable. decode treats a backslash,
        -- chr(92), as an escape character, so each one is doubled first.
        RETURN 'sha256:' || encode(sha256(decode(replace(p_target, chr(92), repeat(chr(92), 2)), 'escape')), 'hex');
    END IF;
    RETURN p_target;
END;
$function$;

COMMENT ON FUNCTION guard.request_path(text) IS
'Internal: the target itself, or its hash if it is longer than claim accepts.';

-- Decides whether a request may have a key whose lease or TTL has expired. p_same means that it is the request that
-- the row describes. If the earlier attempt did not finish, p_retry says when another may run:
--   never          Never.
--   transactional  If the earlier attempt committed no work (see record_commit), and there is no note.
--   recovers       Always. With a note, only while the provider still remembers the first attempt's idempotency key.
--   unless_noted   If there is no note. This is for callers that cannot read a note.
-- Locks: the caller has locked the key's row.
CREATE OR REPLACE FUNCTION guard.take_over(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_lease        interval,
    p_ttl          interval,
    p_retry        text,
    p_token        bytea,
    p_schema       text,
    p_note         jsonb,
    p_same         boolean,
    p_expired      boolean
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_lease    interval := p_lease;
    v_token    bytea := p_token;
    v_row      guard.idempotency_keys;
    v_is_retry boolean;
    v_result   guard.result;
BEGIN
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    v_result.recovered := v_row.completed_at IS NULL;
    v_is_retry := v_result.recovered AND p_same AND (v_row.app_schema <> p_schema) IS NOT TRUE;
    -- The earlier attempt ran before the application had a note. Its key is reconciled even if this retry is refused.
    IF v_is_retry AND v_row.note IS NULL AND p_note IS NOT NULL THEN
        v_row.note := p_note;
        v_row.deadline := v_now + 10 * p_lease;
        v_row.due_at := v_now;
    END IF;

    v_result.outcome := CASE
        WHEN NOT v_result.recovered THEN 'claimed'
        WHEN v_row.app_schema <> p_schema AND NOT p_expired THEN 'other_schema'
        WHEN v_row.note IS NOT NULL THEN CASE
            WHEN p_retry = 'recovers' AND v_now + 10 * p_lease <= v_row.created_at + interval '23 hours' THEN 'claimed'
            ELSE 'in_doubt' END
        WHEN p_retry = 'never' OR p_retry = 'transactional' AND v_row.has_effects THEN 'in_doubt'
        ELSE 'claimed' END;
    IF v_result.outcome <> 'claimed' THEN
        -- Keep the key for as long as its client retries. An attempt that was only paused can still finish.
        v_row.expires_at := greatest(v_row.expires_at, v_now + p_ttl);
        UPDATE guard.idempotency_keys AS k
           SET expires_at = v_row.expires_at, note = v_row.note, deadline = v_row.deadline, due_at = v_row.due_at
         WHERE k.scope = p_scope AND k.key = p_key;
        v_result.recovered := v_result.outcome = 'in_doubt';
        RETURN v_result;
    END IF;

    IF NOT v_is_retry THEN
        IF v_result.recovered THEN
            PERFORM guard.record_dropped_doubt(p_scope, p_key, 'overwritten');
            -- The row will look like a first claim, which cancel_request would delete together with its doubt.
            v_token := NULL;
        END IF;
        v_row.request_hash := p_request_hash;
        v_row.created_at := v_now;
        v_row.note := p_note;
        v_row.deadline := NULL;
    ELSIF p_retry = 'transactional' AND v_row.abandoned_fence IS DISTINCT FROM v_row.fence THEN
        -- The earlier attempt may be slow and unable to renew its lease. With equal leases, each retry would take the
        -- key from the attempt that is about to finish.
        v_lease := greatest(p_lease, least(2 * (v_row.lease_until - v_row.locked_at), 10 * p_lease, interval '1 day'));
    END IF;
    v_row.deadline := CASE WHEN v_row.note IS NOT NULL THEN greatest(v_row.deadline, v_now + 10 * v_lease) END;
    v_row.due_at := CASE WHEN v_row.note IS NOT NULL THEN v_now + v_lease END;
    v_row.app_schema := coalesce(p_schema, CASE WHEN NOT p_expired THEN v_row.app_schema END);
    UPDATE guard.idempotency_keys AS k
       SET request_path = p_request_path,
           request_hash = v_row.request_hash,
           fence = k.fence + 1,
           response_status = NULL,
           response_headers = NULL,
           response_body = NULL,
           locked_at = v_now,
           lease_until = v_now + v_lease,
           completed_at = NULL,
           claim_token = v_token,
           has_effects = CASE WHEN k.completed_at IS NULL THEN k.has_effects END,
           app_schema = v_row.app_schema,
           created_at = v_row.created_at,
           expires_at = v_now + p_ttl,
           note = v_row.note,
           deadline = v_row.deadline,
           due_at = v_row.due_at,
           lookups = NULL,
           verdict = NULL
     WHERE k.scope = p_scope AND k.key = p_key
    RETURNING k.fence INTO v_result.fence;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION guard.take_over IS
'Internal: returns claimed, in_doubt or other_schema for a key whose lease or TTL has expired.';

-- A procedure that commits can neither be SECURITY DEFINER nor set its search_path, so this one qualifies every name.
-- Its results are INOUT parameters with defaults, because CALL would need a placeholder for each OUT parameter.
CREATE OR REPLACE PROCEDURE guard.start(
    p_scope              text,
    p_idempotency_key    text,
    p_target             text,
    p_request            text,
    p_attempt            uuid,
    p_note               text DEFAULT NULL,
    p_recovers           boolean DEFAULT false,
    p_lease_seconds      double precision DEFAULT 60,
    p_ttl_seconds        double precision DEFAULT 86400,
    INOUT ticket         text DEFAULT NULL,
    INOUT downstream_key text DEFAULT NULL,
    INOUT check_first    boolean DEFAULT NULL,
    INOUT status         int DEFAULT NULL,
    INOUT headers        text DEFAULT NULL,
    INOUT body           text DEFAULT NULL
)
LANGUAGE plpgsql
SECURITY INVOKER
AS $procedure$
DECLARE
    v_started pg_catalog.record;
BEGIN
    -- This block only improves an error message. Its COMMIT always fails, but with this text only if the caller has a
    -- transaction. On a server with another language, the next COMMIT refuses that caller.
    BEGIN
        COMMIT;
    EXCEPTION
        WHEN invalid_transaction_termination THEN
            IF SQLERRM OPERATOR(pg_catalog.=) 'invalid transaction termination' THEN
                RAISE EXCEPTION 'call guard.start in autocommit mode: its claim must commit before the work begins'
                    USING ERRCODE = '2D000';
            END IF;
    END;
    -- The claim must not inherit what a calling procedure has set for its own transaction.
    -- Above READ COMMITTED, a concurrent duplicate could get 40001 instead of a response.
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    -- These assignments cost less than one SELECT INTO.
    v_started := guard.start_in_transaction(p_scope, p_idempotency_key, p_target, p_request, p_attempt, p_note,
                                            p_recovers, p_lease_seconds, p_ttl_seconds);
    ticket := v_started.ticket;
    downstream_key := v_started.downstream_key;
    check_first := v_started.check_first;
    status := v_started.status;
    headers := v_started.headers;
    body := v_started.body;
    COMMIT;
END;
$procedure$;

COMMENT ON PROCEDURE guard.start IS
'Claims the key of a request, and commits. CALL it in autocommit mode. If ticket is null, send status, headers (a JSON
object) and body: they are a replay or a refusal. Otherwise do the work, and pass ticket to finish.
p_scope identifies the caller. p_idempotency_key is the header as it arrived. p_target is the method, path and query, and
p_request is the body; a retry must repeat both. p_attempt is a new UUID for each call, so that no cache can answer it.
p_note and p_recovers are those of open_request_with_note, and so are the results downstream_key and check_first.
Raises 2D000 inside a transaction, and IK001, IK003 to IK006, IK017 and IK020 for invalid arguments.';

-- Locks: the same as open_request_with_note.
CREATE OR REPLACE FUNCTION guard.start_in_transaction(
    p_scope            text,
    p_idempotency_key  text,
    p_target           text,
    p_request          text,
    p_attempt          uuid,
    p_note             text DEFAULT NULL,
    p_recovers         boolean DEFAULT false,
    p_lease_seconds    double precision DEFAULT 60,
    p_ttl_seconds      double precision DEFAULT 86400,
    p_schema           text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT ticket         text,
    OUT downstream_key text,
    OUT check_first    boolean,
    OUT status         int,
    OUT headers        text,
    OUT body           text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    -- A header of only these characters is its own key, which saves a call and a regular expression.
    v_key   text := CASE WHEN octet_length(p_idempotency_key) BETWEEN 1 AND 255 AND btrim(textsend(p_idempotency_key),
                                  '0123456789abcdef-ghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_:.'::bytea) = ''
                         THEN p_idempotency_key ELSE guard.resolve_key(p_scope, p_idempotency_key) END;
    v_hash  bytea := sha256(convert_to(coalesce(p_request, ''), 'UTF8'));
    v_claim guard.opened_request;
    v_sent  record;
BEGIN
    -- PL/pgSQL prepares each expression again in every transaction, so ordinary arguments pass a single test.
    IF (v_key IS NOT NULL AND p_attempt IS NOT NULL AND '' NOT IN (p_scope, p_target)
        AND p_lease_seconds BETWEEN 0.001 AND 86400 AND p_ttl_seconds BETWEEN p_lease_seconds AND 315360000
        AND p_request <> 'Array' AND p_request NOT LIKE '[object %]') IS NOT TRUE
    THEN
        IF p_attempt IS NULL THEN
            RAISE EXCEPTION 'p_attempt must be a new UUID for each call' USING ERRCODE = 'IK017';
        ELSIF coalesce(p_target, '') = '' THEN
            RAISE EXCEPTION 'p_target must be the method and path, such as POST /charges' USING ERRCODE = 'IK003';
        ELSIF (p_lease_seconds BETWEEN 0.001 AND 86400) IS NOT TRUE THEN
            RAISE EXCEPTION 'p_lease_seconds must be 0.001 to 86400' USING ERRCODE = 'IK005';
        ELSIF (p_ttl_seconds BETWEEN p_lease_seconds AND 315360000) IS NOT TRUE THEN
            RAISE EXCEPTION 'p_ttl_seconds must be at least the lease and at most 3650 days' USING ERRCODE = 'IK006';
        -- JavaScript and PHP write these texts for any parsed body, so all requests would count as the same one.
        ELSIF p_request = 'Array' OR p_request LIKE '[object %]' THEN
            RAISE EXCEPTION 'p_request is the placeholder for an object, and not the body of the request'
                USING ERRCODE = 'IK004',
                      HINT = 'Pass the raw body, the parsed body as JSON, or an empty text if there is no body.';
        END IF;
        IF v_key IS NULL OR coalesce(p_scope, '') = '' THEN
            SELECT * INTO status, headers, body
              FROM guard.build_response(CASE WHEN p_idempotency_key IS NULL THEN 'key_missing'
                                             WHEN v_key IS NULL THEN 'key_invalid'
                                             ELSE 'scope_missing' END, NULL, NULL, NULL);
            RETURN;
        END IF;
    END IF;
    BEGIN
        v_claim := guard.open_request_with_note(
            p_scope, v_key, p_target, v_hash, p_token => uuid_send(p_attempt), p_recovers => p_recovers IS TRUE,
            p_lease_seconds => p_lease_seconds, p_ttl_seconds => p_ttl_seconds, p_schema => p_schema, p_note => p_note);
    EXCEPTION
        WHEN lock_not_available OR SQLSTATE 'IK010' THEN
            v_claim.outcome := 'conflict';
    END;

    IF v_claim.outcome = 'claimed' THEN
        downstream_key := v_claim.downstream_key;
        check_first := v_claim.check_first;
        -- This is the text that jsonb would print, at less than half of its cost. parse_ticket relies on the order.
        ticket := format(
            '{"key": %s, "ttl": %s, "hash": "%s", "fence": "%s", "lease": %s, "scope": %s, "schema": %s, "target": %s, '
            '"deadline": %s, "recovers": %s, "recovered": %s}',
            to_json(v_key), p_ttl_seconds, encode(v_hash, 'hex'), v_claim.fence, p_lease_seconds, to_json(p_scope),
            coalesce(to_json(p_schema), 'null'), to_json(p_target),
            to_json(clock_timestamp() + make_interval(secs => 10 * p_lease_seconds)), (p_recovers IS TRUE)::text,
            v_claim.recovered::text);
        RETURN;
    END IF;
    v_sent := guard.build_response(
        CASE WHEN v_claim.outcome = 'mismatch' AND v_claim.in_doubt THEN 'mismatch_in_doubt' ELSE v_claim.outcome END,
        v_claim.status, v_claim.headers, v_claim.body);
    status := v_sent.status;
    headers := v_sent.headers;
    body := v_sent.body;
END;
$function$;

COMMENT ON FUNCTION guard.start_in_transaction IS
'The same as start, as a function that does not commit. Use it only if all the work is in this transaction, because a
rollback forgets the key. A concurrent duplicate waits for 250 ms, and then gets a 409 response. On Citus, it waits
until this transaction ends.';

-- Runs after this version's functions are created, in the same transaction. It changes only the objects in its own
-- lists, which are generated from the source files.
DO $do$
DECLARE
    c_schemas  CONSTANT text[] := ARRAY['guard'];
    c_routines CONSTANT pg_catalog.regprocedure[] := ARRAY[
        'guard.abandon(text, text, bigint)',
        'guard.build_console_filter()',
        'guard.build_downstream_key()',
        'guard.build_reference_search(text, text[])',
        'guard.build_response(text, int, text, bytea)',
        'guard.build_route_pattern(text)',
        'guard.build_search(text)',
        'guard.cancel_request(text, text, bytea)',
        'guard.check_claim(text, text, text, bytea, interval, interval)',
        'guard.check_holder(text, text, bigint)',
        'guard.check_installation(text)',
        'guard.check_operator(text, text)',
        'guard.check_replay(text, text, text, guard.result)',
        'guard.claim(text, text, text, bytea, interval, interval, boolean)',
        'guard.claim_key(text, text, text, bytea, interval, interval, text, bytea, bytea, text, jsonb)',
        'guard.claim_ticket(text, text, text, text, bytea, bytea, double precision, double precision)',
        'guard.classify_key(record, text, bytea, bytea, timestamptz, timestamptz)',
        'guard.classify_result(text, int, boolean)',
        'guard.close_request(text, text, text, boolean, text, bytea, int, text, bytea, text, text, boolean, boolean, double precision, text)',
        'guard.close_requests(text[], text[], text[], int[], text[], bytea[])',
        'guard.complete(text, text, bigint, int, jsonb, bytea)',
        'guard.complete_request(text, text, bigint, int, jsonb, bytea, boolean)',
        'guard.count_doubts()',
        'guard.count_overdue_notes(bigint)',
        'guard.cron_place()',
        'guard.detect_loss()',
        'guard.detect_platform()',
        'guard.distribute(text)',
        'guard.downstream_key(text, text, text, bytea)',
        'guard.drop_note(text, text, bigint)',
        'guard.end_request(text, text, bigint, boolean, text, bytea, int, jsonb, bytea, text, text, boolean, boolean, interval)',
        'guard.enter_request(text, text, text, bytea, bytea, double precision, double precision, text)',
        'guard.extend(text, text, bigint, interval)',
        'guard.extend_request(text, text, text, double precision)',
        'guard.find_downstream_key(text, text, text, bytea, bytea, boolean)',
        'guard.find_renewal(text, text, bigint)',
        'guard.finish(text, int, text, text, text)',
        'guard.get_contract()',
        'guard.get_lineage()',
        'guard.grant_access(text, text)',
        'guard.hold(text, text, bigint)',
        'guard.hold_request(text, text, text)',
        'guard.holder_row(text, text, bigint)',
        'guard.inspect(text, text)',
        'guard.is_distributed()',
        'guard.is_held(text, text)',
        'guard.is_recovering(interval)',
        'guard.list_access()',
        'guard.lock_doubt(text, text, text, text)',
        'guard.lock_key(text, text, text, bytea, double precision, timestamptz, text)',
        'guard.mark_loss(timestamptz)',
        'guard.missing_indexes()',
        'guard.next_doubt(text, text)',
        'guard.once(text, text, interval)',
        'guard.open_request(text, text, text, bytea, bytea, bytea, boolean, boolean, double precision, double precision, text)',
        'guard.open_request_with_note(text, text, text, bytea, bytea, bytea, boolean, boolean, double precision, double precision, text, text)',
        'guard.open_requests(text[], text[], text[], bytea[], bytea[], boolean[], double precision[], double precision[])',
        'guard.operator_describe(text, text)',
        'guard.operator_erase_note(text, text, text, text)',
        'guard.operator_find(text, text, text, text, text, text, timestamptz, timestamptz, int)',
        'guard.operator_forget(text, text, text, text, boolean)',
        'guard.operator_history(text, text)',
        'guard.operator_list(text, text, text, interval, int)',
        'guard.operator_search(text, text, text, text, text, text, timestamptz, timestamptz, int, text[])',
        'guard.operator_take(text, text, text, text, text, boolean, interval)',
        'guard.operator_take_attempt(text, text, bigint, text, text, text, boolean)',
        'guard.parse_key(text)',
        'guard.parse_ticket(text)',
        'guard.preview_claim(text, text, text, bytea, bytea, interval, interval, text)',
        'guard.purge(int, int, interval, float8)',
        'guard.purge_batch(int, timestamptz, interval)',
        'guard.purge_doubts(int, interval, timestamptz)',
        'guard.purge_expired()',
        'guard.purge_job()',
        'guard.purge_job_name()',
        'guard.read_note(text, text)',
        'guard.read_ticket(text)',
        'guard.record_claim(text, text, text, text, bytea, boolean, bytea, double precision, double precision)',
        'guard.record_commit(text, text, text)',
        'guard.record_dropped_doubt(text, text, text)',
        'guard.reference(text, text)',
        'guard.refuse_locked_key(text, text, text, bytea, bytea)',
        'guard.release(text, text, bigint)',
        'guard.renew(text)',
        'guard.renew_request(text, text, text, double precision)',
        'guard.request_path(text)',
        'guard.require_version(int)',
        'guard.resolve_key(text, text)',
        'guard.retry_after_ms(interval)',
        'guard.schedule_purge(text)',
        'guard.sent_downstream_key(text, text, text, bytea)',
        'guard.settle_doubt(text, text, text, text, int, text, bytea, text)',
        'guard.settle_doubt_with_remark(text, text, text, text, int, text, bytea, text)',
        'guard.start(text, text, text, text, uuid, text, boolean, double precision, double precision, text, text, boolean, int, text, text)',
        'guard.start_in_transaction(text, text, text, text, uuid, text, boolean, double precision, double precision, text)',
        'guard.state(timestamptz, timestamptz, timestamptz, timestamptz)',
        'guard.stats()',
        'guard.store_request(text, text, text, text, bytea, int, text, bytea, text, text, boolean, bytea, double precision, double precision)',
        'guard.table_pages()',
        'guard.take_over(text, text, text, bytea, interval, interval, text, bytea, text, jsonb, boolean, boolean)',
        'guard.unschedule_purge()',
        'guard.version()']::text[];
    -- The functions that only earlier releases have.
    c_retired  CONSTANT text[] := ARRAY[
        'guard.begin_request',
        'guard.claim_request',
        'guard.finish_request',
        'guard.pin_claim',
        'guard.sqlstates',
        'guard.unclaim',
        'guard.undo_claim']::text[];
    -- The tables, views and types.
    c_tables   CONSTANT text[] := ARRAY[
        'guard.continuity',
        'guard.dropped_doubts',
        'guard.idempotency_keys',
        'guard.opened_request',
        'guard.operator_log',
        'guard.renewals',
        'guard.result',
        'guard.upgrades']::text[];
    c_had      CONSTANT pg_catalog.oid[] := pg_catalog.current_setting('payonce.had');
    -- The service's role, or null if this install grants nothing to a new role.
    c_app      CONSTANT pg_catalog.oid := (
        SELECT r.oid FROM pg_catalog.pg_roles AS r WHERE r.rolname = pg_catalog.current_setting('payonce.grantee'));
    v_object   record;
    v_role     pg_catalog.regrole;
BEGIN
    -- Drop the functions that this version no longer has, and the other signatures of those that it has.
    FOR v_object IN
        SELECT p.oid::pg_catalog.regprocedure AS name
          FROM pg_catalog.pg_proc AS p
          JOIN pg_catalog.pg_namespace AS n ON n.oid = p.pronamespace AND n.nspname = ANY (c_schemas)
         WHERE p.oid <> ALL (c_routines::oid[])
           AND p.prokind = 'f' AND p.proconfig @> ARRAY['search_path=pg_catalog, pg_temp']
           AND (n.nspname || '.' || p.proname = ANY (c_retired) OR (p.pronamespace, p.proname) IN (
               SELECT s.pronamespace, s.proname FROM pg_catalog.pg_proc AS s WHERE s.oid = ANY (c_routines::oid[])))
    LOOP
        EXECUTE pg_catalog.format('DROP FUNCTION %s', v_object.name);
    END LOOP;

    -- A new routine starts with EXECUTE for PUBLIC, and so does one from a dump without privileges.
    EXECUTE pg_catalog.format('REVOKE ALL ON ROUTINE %s FROM PUBLIC', pg_catalog.array_to_string(c_routines, ', '));
    -- "private" marks the objects that the service's role must not keep. grants.sql grants again what it needs.
    FOR v_object IN
        SELECT 'ROUTINE' AS kind, p.oid::pg_catalog.regprocedure::text AS name, p.oid, p.proowner AS owner,
               p.proacl AS acl, p.pronamespace <> 'guard'::pg_catalog.regnamespace
                   OR pg_catalog.obj_description(p.oid, 'pg_proc') LIKE 'Internal:%' AS private
          FROM pg_catalog.pg_proc AS p
         WHERE p.oid = ANY (c_routines::oid[])
        UNION ALL
        SELECT 'TABLE', t.name, c.oid, c.relowner, c.relacl, true
          FROM pg_catalog.unnest(c_tables) AS t (name)
          JOIN pg_catalog.pg_class AS c ON c.oid = pg_catalog.to_regclass(t.name) AND c.relkind <> 'c'
        UNION ALL
        SELECT 'SCHEMA', pg_catalog.quote_ident(n.nspname), n.oid, n.nspowner, n.nspacl, false
          FROM pg_catalog.pg_namespace AS n
         WHERE n.nspname = ANY (c_schemas)
    LOOP
        IF v_object.kind = 'TABLE' THEN
            EXECUTE pg_catalog.format('REVOKE ALL ON TABLE %s FROM PUBLIC', v_object.name);
        END IF;
        -- Any grant on a new object comes from ALTER DEFAULT PRIVILEGES, and is revoked.
        FOR v_role IN
            SELECT DISTINCT e.grantee
              FROM pg_catalog.aclexplode(v_object.acl) AS e
             WHERE e.grantee NOT IN (0, v_object.owner)
               AND (v_object.oid <> ALL (c_had) OR v_object.private AND e.grantee = c_app)
        LOOP
            EXECUTE pg_catalog.format('REVOKE ALL ON %s %s FROM %s', v_object.kind, v_object.name, v_role);
        END LOOP;
    END LOOP;

    -- A routine whose signature has changed inherits the grants of its predecessor.
    FOR v_object IN
        SELECT p.oid::pg_catalog.regprocedure AS name, g.grantee::pg_catalog.regrole, g.is_grantable
          FROM pg_catalog.jsonb_to_recordset(pg_catalog.current_setting('payonce.had_grants')::jsonb)
               AS g (pronamespace oid, proname name, grantee oid, is_grantable boolean)
          JOIN pg_catalog.pg_proc AS p USING (pronamespace, proname)
         WHERE p.oid = ANY (c_routines::oid[]) AND p.oid <> ALL (c_had) AND g.grantee NOT IN (0, p.proowner)
           AND (g.grantee IS DISTINCT FROM c_app OR p.pronamespace = 'guard'::pg_catalog.regnamespace)
    LOOP
        EXECUTE pg_catalog.format('GRANT EXECUTE ON ROUTINE %s TO %s %s', v_object.name, v_object.grantee,
                                  CASE WHEN v_object.is_grantable THEN 'WITH GRANT OPTION' END);
    END LOOP;

    FOR v_object IN
        SELECT t.name
          FROM pg_catalog.unnest(c_tables) AS t (name)
          JOIN pg_catalog.pg_type AS y ON y.oid = pg_catalog.to_regtype(t.name)
         WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_class AS c WHERE c.oid = y.typrelid AND c.relkind <> 'c')
    LOOP
        EXECUTE pg_catalog.format('REVOKE USAGE ON TYPE %s FROM PUBLIC', v_object.name);
        IF c_app IS NOT NULL THEN
            EXECUTE pg_catalog.format('GRANT USAGE ON TYPE %s TO %s', v_object.name, c_app::pg_catalog.regrole);
        END IF;
    END LOOP;
END;
$do$;

-- If the continuity row is new, record the identity of this PostgreSQL server in it. A restore is then detected even if
-- its backup was taken right after the install.
DO $do$
BEGIN
    IF EXISTS (SELECT FROM guard.continuity AS c WHERE c.xmin = c.stamp AND c.started_at IS NULL) THEN
        PERFORM guard.detect_loss();
    END IF;
END;
$do$;

-- Build the missing indexes now only if the table is small and idle, because the build blocks claims.
-- Otherwise `payonce migrate` or an operator builds them afterwards.
DO $do$
DECLARE
    c_timeout   CONSTANT text := pg_catalog.current_setting('lock_timeout');
    c_is_new    CONSTANT boolean := 'guard.idempotency_keys'::pg_catalog.regclass::oid
        <> ALL (pg_catalog.current_setting('payonce.had')::oid[]);
    v_statement text;
BEGIN
    FOR v_statement IN SELECT m.m FROM guard.missing_indexes() AS m LOOP
        BEGIN
            IF guard.table_pages() > 8192 THEN
                RAISE EXCEPTION USING ERRCODE = 'lock_not_available';
            END IF;
            -- Restore the timeout afterwards, because any write to a catalog may have to wait for a moment.
            PERFORM pg_catalog.set_config('lock_timeout', CASE WHEN c_is_new THEN c_timeout ELSE '1ms' END, true);
            EXECUTE pg_catalog.replace(v_statement, ' CONCURRENTLY', '');
            PERFORM pg_catalog.set_config('lock_timeout', c_timeout, true);
        EXCEPTION
            WHEN lock_not_available THEN
                RAISE WARNING 'for a fast purge, run this when it suits, outside a transaction: %;', v_statement;
        END;
    END LOOP;
END;
$do$;

-- This comes last, because the replaced functions go on storing keys until the commit. See resolve_key.
INSERT INTO guard.upgrades (from_version, upgraded_at)
SELECT had.version, pg_catalog.clock_timestamp()
  FROM (VALUES (pg_catalog.current_setting('payonce.had_version')::int)) AS had (version)
 WHERE had.version < 20
    ON CONFLICT DO NOTHING;

-- Gives the service's role its access. The role payonce_app is missing if the schema's owner may not create roles.
DO $do$
DECLARE
    v_grantee text := pg_catalog.current_setting('payonce.grantee');
    v_grant   record;
BEGIN
    PERFORM guard.grant_access(r.rolname::text) FROM pg_catalog.pg_roles AS r WHERE r.rolname = v_grantee;
    IF FOUND AND pg_catalog.current_setting('payonce.shuts_out_app', true) = 'true' THEN
        REVOKE USAGE ON SCHEMA guard FROM payonce_app;
        v_grantee := '';
    END IF;
    -- Later installs read this comment. Unlike a grant, it is in every dump.
    IF v_grantee <> 'payonce_app' THEN
        COMMENT ON SCHEMA guard IS 'Idempotency keys, for named roles only. Start with \df+ guard.*';
    END IF;
    -- A role that already had a kind of access also gets the routines that this version adds to that kind.
    FOR v_grant IN
        WITH had AS (
            SELECT g.proname, g.grantee
              FROM pg_catalog.jsonb_to_recordset(pg_catalog.current_setting('payonce.had_grants')::jsonb)
                   AS g (pronamespace oid, proname text, grantee oid)
             WHERE g.pronamespace = 'guard'::pg_catalog.regnamespace AND g.grantee <> 0)
        SELECT DISTINCT added.routine, had.grantee::pg_catalog.regrole
          FROM had
          JOIN guard.list_access() AS held ON held.name = had.proname AND held.is_entry
          JOIN guard.list_access() AS added ON added.access = held.access
         WHERE added.name NOT IN (SELECT h.proname FROM had AS h)
    LOOP
        EXECUTE pg_catalog.format('GRANT EXECUTE ON ROUTINE %s TO %s', v_grant.routine, v_grant.grantee);
    END LOOP;
END;
$do$;

-- On Citus, new tables and functions must join the distributed ones before a claim uses them.
DO $do$
BEGIN
    IF guard.is_distributed() THEN
        PERFORM guard.distribute();
    END IF;
END;
$do$;

$install$;
            EXIT;
        EXCEPTION
            -- The rollback of this block has released its locks, so requests continue during the pause.
            WHEN lock_not_available OR deadlock_detected THEN
                IF pg_catalog.clock_timestamp() > c_deadline THEN
                    RAISE EXCEPTION 'another transaction keeps the guard''s tables locked, and nothing was changed'
                        USING ERRCODE = 'lock_not_available',
                              HINT = 'Run this script again when that transaction, such as a backup, has ended.',
                              DETAIL = (
                                  SELECT pg_catalog.format('Processes that hold locks: %s.',
                                             coalesce(pg_catalog.string_agg(DISTINCT l.pid::text, ', '), 'unknown'))
                                    FROM pg_catalog.pg_locks AS l
                                    JOIN pg_catalog.pg_class AS c ON c.oid = l.relation
                                    JOIN pg_catalog.pg_database AS d ON d.oid = l.database
                                   WHERE c.relnamespace = pg_catalog.to_regnamespace('guard')
                                     AND d.datname = pg_catalog.current_database()
                                     AND l.granted AND l.pid <> pg_catalog.pg_backend_pid());
                END IF;
                PERFORM pg_catalog.pg_sleep(1);
            WHEN OTHERS OR query_canceled THEN
                IF SQLERRM LIKE 'guard version % is installed, and cannot be replaced %' THEN
                    RAISE NOTICE '%; nothing was changed', SQLERRM;
                    RETURN;
                END IF;
                -- Raise a new error, because the context of the original one quotes the whole script.
                GET STACKED DIAGNOSTICS v_detail = PG_EXCEPTION_DETAIL, v_hint = PG_EXCEPTION_HINT;
                IF SQLSTATE = '42501' AND v_hint = '' THEN
                    SELECT pg_catalog.format(
                               'Role %s owns the guard. As that role, run this script, and then '
                               'SELECT guard.grant_access(%L).',
                               n.nspowner::pg_catalog.regrole, coalesce(nullif(c_role, ''), current_user))
                      INTO v_hint
                      FROM pg_catalog.pg_namespace AS n
                     WHERE n.nspname = 'guard' AND NOT pg_catalog.pg_has_role(n.nspowner, 'MEMBER');
                END IF;
                RAISE EXCEPTION '%', pg_catalog.concat_ws(': ', SQLERRM, nullif(v_detail, ''))
                    USING ERRCODE = SQLSTATE, HINT = coalesce(nullif(v_hint, ''), 'The script changed nothing.');
        END;
    END LOOP;
    PERFORM pg_catalog.set_config(s.key, s.value, true)
       FROM pg_catalog.jsonb_each_text(c_settings) AS s
      WHERE s.value <> pg_catalog.current_setting(s.key, true);
END;
$payonce$;
