-- Adds the merchant to every key, and what the event feed needs. An unfinished upgrade may have added some of the
-- columns and indexes already.
LOCK TABLE payments.orders, payments.movements, payments.inventory, payments.order_items, payments.cases, payments.journal,
    payments.outbox IN ACCESS EXCLUSIVE MODE;
-- PostgreSQL refuses to add a column with a default while a function has a default of the table's row type.
DO $do$
DECLARE
    v_function regprocedure;
BEGIN
    FOR v_function IN
        SELECT p.oid FROM pg_proc AS p
         WHERE p.pronamespace = 'payments'::regnamespace AND p.prokind = 'f'
           AND pg_get_function_arguments(p.oid) ~ 'DEFAULT NULL::(payments\.)?movements'
    LOOP
        EXECUTE format('DROP FUNCTION %s', v_function);
    END LOOP;
END;
$do$;
DO $do$
DECLARE
    v_index regclass;
BEGIN
    FOR v_index IN
        SELECT i.indexrelid FROM pg_index AS i JOIN pg_class AS c ON c.oid = i.indexrelid
         WHERE c.relnamespace = 'payments'::regnamespace AND NOT i.indisvalid
    LOOP
        EXECUTE format('REINDEX INDEX %s', v_index);
    END LOOP;
END;
$do$;
ALTER TABLE payments.orders
    ADD COLUMN IF NOT EXISTS listed boolean NOT NULL DEFAULT false,
    ADD COLUMN IF NOT EXISTS metadata jsonb;
ALTER TABLE payments.movements
    ADD COLUMN IF NOT EXISTS account text COLLATE "C" NOT NULL DEFAULT '',
    ADD COLUMN IF NOT EXISTS metadata jsonb,
    ADD COLUMN IF NOT EXISTS retry_of text COLLATE "C",
    ADD COLUMN IF NOT EXISTS superseded boolean NOT NULL DEFAULT false;
ALTER TABLE payments.inventory ADD COLUMN IF NOT EXISTS merchant text COLLATE "C" NOT NULL DEFAULT '';

-- The install creates it again, for all columns.
DROP TRIGGER IF EXISTS journal_is_append_only ON payments.journal;
DO $do$
DECLARE
    -- Existing rows start with the most common merchant, so only the others are rewritten.
    v_common text := (SELECT mode() WITHIN GROUP (ORDER BY s.merchant) FROM (SELECT o.merchant FROM payments.orders AS o LIMIT 10000) AS s);
    v_table  text;
BEGIN
    FOREACH v_table IN ARRAY '{order_items,cases,journal,outbox}'::text[] LOOP
        EXECUTE format('ALTER TABLE payments.%I ADD COLUMN IF NOT EXISTS merchant text COLLATE "C" NOT NULL DEFAULT %L',
                       v_table, coalesce(v_common, ''));
        EXECUTE format('UPDATE payments.%1$I AS t SET merchant = %2$s WHERE t.merchant <> %2$s', v_table,
            $$coalesce((SELECT o.merchant FROM payments.orders AS o WHERE o.order_id = t.order_id), '')$$);
    END LOOP;
END;
$do$;

ALTER TABLE payments.outbox
    ADD COLUMN IF NOT EXISTS occurrence int NOT NULL DEFAULT 1,
    ADD COLUMN IF NOT EXISTS order_status text,
    ADD COLUMN IF NOT EXISTS snapshot jsonb,
    ADD COLUMN IF NOT EXISTS feed_position bigint,
    ADD COLUMN IF NOT EXISTS withdrawn_at timestamptz,
    ADD COLUMN IF NOT EXISTS first_attempt_at timestamptz,
    ADD COLUMN IF NOT EXISTS last_attempt_at timestamptz,
    ADD COLUMN IF NOT EXISTS last_result text;

CREATE UNIQUE INDEX IF NOT EXISTS orders_key_8 ON payments.orders (order_id, merchant);
CREATE UNIQUE INDEX IF NOT EXISTS orders_shared_id ON payments.orders (order_id) WHERE NOT listed;
CREATE INDEX IF NOT EXISTS orders_created_8 ON payments.orders (merchant COLLATE "POSIX", created_at);
CREATE UNIQUE INDEX IF NOT EXISTS movements_key_8 ON payments.movements (movement_id, merchant COLLATE "C");
CREATE UNIQUE INDEX IF NOT EXISTS movements_shared_id ON payments.movements (movement_id) WHERE kind = 'refund' AND account = '';
CREATE UNIQUE INDEX IF NOT EXISTS movements_number_8 ON payments.movements (number, provider COLLATE "C", account) WHERE kind = 'charge' AND number IS NOT NULL;
CREATE UNIQUE INDEX IF NOT EXISTS movements_back_8 ON payments.movements (number, provider COLLATE "C", account) WHERE kind <> 'charge';
CREATE INDEX IF NOT EXISTS movements_order_8 ON payments.movements (order_id, merchant COLLATE "C");
CREATE UNIQUE INDEX IF NOT EXISTS inventory_key_8 ON payments.inventory (sku, merchant);
CREATE UNIQUE INDEX IF NOT EXISTS order_items_key_8 ON payments.order_items (order_id, merchant, sku);
CREATE UNIQUE INDEX IF NOT EXISTS cases_key_8 ON payments.cases (case_id, merchant);
CREATE UNIQUE INDEX IF NOT EXISTS cases_event_8 ON payments.cases (kind, order_id, event_key, merchant);
CREATE INDEX IF NOT EXISTS cases_merchant ON payments.cases (merchant COLLATE "POSIX", resolved_at);
CREATE UNIQUE INDEX IF NOT EXISTS journal_key_8 ON payments.journal (order_id, merchant, entry_id);
CREATE UNIQUE INDEX IF NOT EXISTS outbox_key_8 ON payments.outbox (order_id, merchant, kind, reference, occurrence);
CREATE INDEX IF NOT EXISTS outbox_pending ON payments.outbox (merchant, due_at) WHERE delivered_at IS NULL AND withdrawn_at IS NULL;
CREATE INDEX IF NOT EXISTS outbox_feed ON payments.outbox (merchant COLLATE "POSIX", feed_position, created_at);

DROP FUNCTION IF EXISTS payments.fill_merchant() CASCADE;
DROP FUNCTION IF EXISTS payments.get_charge_row(text, text);

-- Their results gain a column, which CREATE OR REPLACE refuses.
DROP FUNCTION IF EXISTS payments.get_order(text, text), payments.list_orders(text, timestamptz, timestamptz, text, text, text, int);

-- A column's collation cannot change while a view reads it, and released servers need the views' row types.
DO $do$
DECLARE
    c_column  CONSTANT text := '(m\.)?merchant,';
    v_views   text := 'CREATE OR REPLACE VIEW payments.charges AS ' || pg_get_viewdef('payments.charges')
                      || 'CREATE OR REPLACE VIEW payments.refunds AS ' || pg_get_viewdef('payments.refunds');
BEGIN
    EXECUTE regexp_replace(v_views, c_column, 'NULL::text AS merchant,', 'g');
    ALTER TABLE payments.movements ALTER COLUMN merchant TYPE text COLLATE "C";
    EXECUTE regexp_replace(v_views, c_column, 'm.merchant COLLATE "default" AS merchant,', 'g');
END;
$do$;

-- The id leads each key, so that an operator's search by id alone has an index.
ALTER TABLE payments.orders DROP CONSTRAINT orders_pkey CASCADE, ADD CONSTRAINT orders_pkey PRIMARY KEY USING INDEX orders_key_8;
ALTER TABLE payments.movements DROP CONSTRAINT movements_pkey CASCADE, ADD CONSTRAINT movements_pkey PRIMARY KEY USING INDEX movements_key_8;
DROP INDEX payments.movements_number, payments.movements_back, payments.movements_order, payments.outbox_due, payments.orders_created;
ALTER INDEX payments.orders_created_8 RENAME TO orders_created;
ALTER INDEX payments.movements_number_8 RENAME TO movements_number;
ALTER INDEX payments.movements_back_8 RENAME TO movements_back;
ALTER INDEX payments.movements_order_8 RENAME TO movements_order;
ALTER TABLE payments.inventory DROP CONSTRAINT inventory_pkey, ADD CONSTRAINT inventory_pkey PRIMARY KEY USING INDEX inventory_key_8;
ALTER TABLE payments.order_items
    ALTER COLUMN merchant DROP DEFAULT,
    DROP CONSTRAINT order_items_pkey, ADD CONSTRAINT order_items_pkey PRIMARY KEY USING INDEX order_items_key_8,
    -- NOT VALID skips the scan: the foreign key that this one replaces has checked the existing rows.
    ADD CONSTRAINT order_exists FOREIGN KEY (order_id, merchant) REFERENCES payments.orders (order_id, merchant) NOT VALID;
ALTER TABLE payments.cases
    ALTER COLUMN merchant DROP DEFAULT,
    DROP CONSTRAINT cases_pkey, ADD CONSTRAINT cases_pkey PRIMARY KEY USING INDEX cases_key_8,
    DROP CONSTRAINT once_per_event, ADD CONSTRAINT once_per_event UNIQUE USING INDEX cases_event_8;
ALTER TABLE payments.journal
    ALTER COLUMN merchant DROP DEFAULT,
    DROP CONSTRAINT journal_pkey, ADD CONSTRAINT journal_pkey PRIMARY KEY USING INDEX journal_key_8;
ALTER TABLE payments.outbox
    ALTER COLUMN merchant DROP DEFAULT,
    DROP CONSTRAINT once_per_effect, ADD CONSTRAINT once_per_effect PRIMARY KEY USING INDEX outbox_key_8;

COMMENT ON INDEX payments.orders_created IS
    'Only a query that says merchant COLLATE "POSIX" can use it. Otherwise a plan made while the table was small would read all rows of a merchant to find one.';
COMMENT ON INDEX payments.cases_merchant IS 'For the collation, see orders_created.';
COMMENT ON INDEX payments.outbox_feed IS 'For the collation, see orders_created.';
COMMENT ON COLUMN payments.orders.order_id IS 'The merchant''s order ID, 1 to 64 characters. Unique per merchant, and among all orders that are not listed.';
COMMENT ON COLUMN payments.orders.listed IS
    'True: created while its merchant was in the merchants file. It uses that merchant''s stock, and its event IDs name the merchant.';
COMMENT ON COLUMN payments.orders.metadata IS 'The merchant''s string map; null if empty. Never changes.';
COMMENT ON COLUMN payments.movements.account IS 'The provider account: a listed merchant''s name, or empty for the account from the environment.';
COMMENT ON COLUMN payments.movements.metadata IS 'The merchant''s string map; null if empty.';
COMMENT ON COLUMN payments.movements.retry_of IS 'The refund_id, on the second and later attempts of a refund; otherwise null.';
COMMENT ON COLUMN payments.movements.superseded IS 'True: another attempt now represents this refund_id.';
COMMENT ON COLUMN payments.inventory.merchant IS 'The listed merchant that owns the stock; empty for the stock that unlisted merchants share.';
COMMENT ON COLUMN payments.order_items.merchant IS 'The order''s merchant.';
COMMENT ON COLUMN payments.cases.merchant IS 'The order''s merchant. For an unknown order, the provider account, as in payments.movements.';
COMMENT ON COLUMN payments.journal.merchant IS 'As in payments.cases.';
COMMENT ON TABLE payments.outbox IS 'Events for merchants: written with the state change, listed by the API, and delivered at least once.';
COMMENT ON COLUMN payments.outbox.merchant IS 'As in payments.cases.';
COMMENT ON COLUMN payments.outbox.created_at IS 'When the event happened. Increases strictly within an order; in microseconds, it is the event''s sequence.';
COMMENT ON COLUMN payments.outbox.occurrence IS 'Above 1 when a refund or dispute returns to an outcome that it had before.';
COMMENT ON COLUMN payments.outbox.order_status IS 'The order''s status after the event; null if the order is unknown or there is no snapshot.';
COMMENT ON COLUMN payments.outbox.snapshot IS
    'The payload when the event happened. Null for events older than schema version 8, and optional for order_confirmation, whose facts never change.';
COMMENT ON COLUMN payments.outbox.feed_position IS 'The place in the merchant''s event feed. The first reader assigns it, after the event has committed.';
COMMENT ON COLUMN payments.outbox.withdrawn_at IS 'When a later event superseded this one. It stays listed, but is not sent any more.';
COMMENT ON COLUMN payments.outbox.first_attempt_at IS 'When the first delivery attempt began.';
COMMENT ON COLUMN payments.outbox.last_attempt_at IS 'When the latest delivery attempt began.';
COMMENT ON COLUMN payments.outbox.last_result IS 'The HTTP status or the error of the latest attempt; null until it ends.';
