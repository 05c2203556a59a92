-- Adds the merchant to every key, and what the event feed needs. On a database with data,
-- online/008 has already added the columns, filled them and built the indexes.
LOCK TABLE payments.orders, payments.movements, payments.inventory, payments.order_items, payments.cases, payments.journal,
    payments.outbox IN ACCESS EXCLUSIVE MODE;
DO $do$
BEGIN
    IF to_regclass('payments.outbox_feed') IS NULL AND EXISTS (SELECT FROM payments.orders) THEN
        RAISE EXCEPTION 'the online steps of migration 8 have not run: upgrade with payonce migrate';
    END IF;
END;
$do$;
{{ template "online/008/columns.sql" . }}
{{ template "online/008/indexes.sql" . }}
DROP FUNCTION payments.fill_merchant() CASCADE;
DROP FUNCTION IF EXISTS payments.get_charge_row(text, text);
-- The install creates it again, for all columns.
DROP TRIGGER IF EXISTS journal_is_append_only ON payments.journal;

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
