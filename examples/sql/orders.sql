-- The tables of the examples. "charge" is the provider's description of a charge.
CREATE TABLE orders (order_id text NOT NULL, charge jsonb NOT NULL);
-- The charges that the reconciler found too late for an order. A worker of yours refunds them.
CREATE TABLE refunds (charge_id text PRIMARY KEY);
