-- A sign-off stores its figures, and the retention period covers personal data that was written to an old row.
ALTER TABLE payments.statement_signoffs
    ADD COLUMN figures jsonb,
    ADD COLUMN figures_at timestamptz;
COMMENT ON COLUMN payments.statement_signoffs.figures IS
    'The month as statement_capture_figures described it. Null for a reopening, and for a sign-off that was reopened before figures were stored.';
COMMENT ON COLUMN payments.statement_signoffs.figures_at IS
    'When figures was stored. It is later than the sign-off if that stored none, and payonce migrate has added them.';

CREATE TABLE payments.deferred_erasures (
    order_id  text COLLATE "C" NOT NULL,
    merchant  text COLLATE "C" NOT NULL,
    stored_at timestamptz NOT NULL,
    PRIMARY KEY (order_id, merchant, stored_at)
);
CREATE INDEX deferred_erasures_due ON payments.deferred_erasures (stored_at);
COMMENT ON TABLE payments.deferred_erasures IS 'A queue of orders that got personal data after they started, so that their retention period ends later.';
COMMENT ON COLUMN payments.deferred_erasures.order_id IS 'The order.';
COMMENT ON COLUMN payments.deferred_erasures.merchant IS 'Its merchant.';
COMMENT ON COLUMN payments.deferred_erasures.stored_at IS 'When it got the data. Each write has its own row, so that no writer waits for an erasure.';

-- Data may have been written behind the cursor of erase_old_orders, so it visits every order once more.
UPDATE payments.installation SET erased_until = NULL WHERE only_row;

-- In a database that is distributed already, the table joins its merchants' orders.
DO $do$
BEGIN
    IF pg_catalog.to_regclass('pg_catalog.pg_dist_partition') IS NULL THEN
        RETURN;
    END IF;
    IF EXISTS (SELECT FROM pg_catalog.pg_dist_partition WHERE logicalrelid = 'payments.orders'::regclass) THEN
        PERFORM pg_catalog.create_distributed_table('payments.deferred_erasures', 'merchant', colocate_with => 'payments.orders');
    END IF;
END;
$do$;
