-- A filtered list reads only the rows that it shows, and most paid orders are deliverable without a look-up. This
-- migration visits no order: the stored ones keep the defaults, with which they are read as before.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
ALTER TABLE payments.orders ADD COLUMN lane text COLLATE "C" DEFAULT '?', ADD COLUMN uneventful boolean;
-- For more than 1,000 rows, payonce migrate builds these indexes after it has released its locks.
DO $do$
BEGIN
    PERFORM 1 FROM payments.orders OFFSET 1000 LIMIT 1;
    IF NOT FOUND THEN
        -- The condition is always true. It keeps the queries that name no lane from using the index.
        EXECUTE 'CREATE INDEX orders_lanes ON payments.orders (merchant, lane, created_at) WHERE lane IS NOT NULL';
    END IF;
    PERFORM 1 FROM payments.movements OFFSET 1000 LIMIT 1;
    IF NOT FOUND THEN
        -- One index with an expression could serve both orders, but would cost each charge half as much again.
        EXECUTE 'CREATE INDEX movements_listed ON payments.movements
                     (merchant COLLATE "POSIX", kind COLLATE "POSIX", movement_id COLLATE "POSIX")';
        EXECUTE $$CREATE INDEX movements_listed_back ON payments.movements
                      (merchant, kind COLLATE "POSIX", created_at, movement_id COLLATE "POSIX")
                   WHERE kind COLLATE "POSIX" <> 'charge'$$;
    END IF;
    PERFORM 1 FROM payments.cases OFFSET 1000 LIMIT 1;
    IF NOT FOUND THEN
        EXECUTE 'CREATE INDEX cases_kind ON payments.cases (kind COLLATE "POSIX", resolved_at)';
        -- This condition is always true as well.
        EXECUTE 'CREATE INDEX cases_opened ON payments.cases (opened_at) WHERE isfinite(opened_at)';
    END IF;
END;
$do$;

COMMENT ON COLUMN payments.orders.lane IS
'The status and the providers of the charges, such as "closed alipay stripe", for list_orders. A processing order has
"paid", so that its payment changes no indexed column. A lane that starts with "?" says nothing about its order.';
COMMENT ON COLUMN payments.orders.uneventful IS
'True: the order has had no refund, dispute, unconfirmed payment or case that affects its delivery. Null: unknown.';
