-- The shop's own tables. It runs this file at every start.
CREATE SCHEMA IF NOT EXISTS shop;

CREATE TABLE IF NOT EXISTS shop.products (
    sku   text PRIMARY KEY,
    price bigint NOT NULL CHECK (price > 0), -- fen
    stock int NOT NULL CHECK (stock >= 0)
);

CREATE TABLE IF NOT EXISTS shop.orders (
    id     text PRIMARY KEY,
    sku    text NOT NULL REFERENCES shop.products,
    amount bigint NOT NULL, -- the price when the order was placed
    -- An order is decided once. It never leaves the state shipped or sold_out.
    state  text NOT NULL DEFAULT 'open' CHECK (state IN ('open', 'shipped', 'sold_out')),
    -- The time of the latest recovery_started event after which this order was synced.
    synced_after timestamptz NOT NULL DEFAULT '-infinity'
);

ALTER TABLE shop.orders
    -- When the buyer last began a payment.
    ADD COLUMN IF NOT EXISTS charged_at timestamptz NOT NULL DEFAULT now(),
    -- How many payment requests payonce has recognized as repeats.
    ADD COLUMN IF NOT EXISTS duplicates int NOT NULL DEFAULT 0,
    -- payonce's IDs of the payments that the order could not take, such as a second one.
    ADD COLUMN IF NOT EXISTS extras text[] NOT NULL DEFAULT '{}';

-- The warehouse works from this table.
CREATE TABLE IF NOT EXISTS shop.shipments (
    order_id   text PRIMARY KEY REFERENCES shop.orders,
    created_at timestamptz NOT NULL DEFAULT now()
);

INSERT INTO shop.products VALUES ('longjing', 5800, 5) ON CONFLICT DO NOTHING;
