-- The oldest reservations of a SKU are found by an index.
LOCK TABLE payments.orders, payments.order_items IN ACCESS EXCLUSIVE MODE;
ALTER TABLE payments.order_items ADD COLUMN ordered_at timestamptz;

COMMENT ON COLUMN payments.order_items.ordered_at IS
'The order''s created_at, for the index order_items_reserved. Null in rows that are older than this column.';
