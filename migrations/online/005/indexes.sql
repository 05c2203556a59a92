CREATE INDEX IF NOT EXISTS orders_due ON payments.orders (due_at) WHERE due_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS orders_created ON payments.orders (merchant, created_at);
CREATE INDEX IF NOT EXISTS orders_processing ON payments.orders (order_id) WHERE status = 'processing';
CREATE UNIQUE INDEX IF NOT EXISTS movements_number ON payments.charges (number, provider COLLATE "C") WHERE kind = 'charge' AND number IS NOT NULL;
CREATE UNIQUE INDEX IF NOT EXISTS movements_back ON payments.charges (number, provider COLLATE "C") WHERE kind <> 'charge';
CREATE INDEX IF NOT EXISTS movements_created ON payments.charges USING brin (created_at) WITH (autosummarize = on);
CREATE INDEX IF NOT EXISTS orders_apart ON payments.orders (created_at, order_id) WHERE refunded > 0 OR NOT plain;
CREATE INDEX IF NOT EXISTS movements_apart ON payments.charges (kind COLLATE "C", created_at, charge_id, failure_kind COLLATE "C") WHERE kind <> 'charge' OR failure_kind IS NOT NULL;
CREATE INDEX IF NOT EXISTS movements_trade ON payments.charges (trade_no COLLATE "C");
