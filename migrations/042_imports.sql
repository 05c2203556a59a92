-- A charge that another system made can be imported.
ALTER TYPE payments.origin ADD VALUE 'imported_paid';
ALTER TYPE payments.origin ADD VALUE 'imported_unpaid';

COMMENT ON COLUMN payments.movements.origin IS
'client: an API request. automatic: payonce''s own refund of an excess payment. external: the provider reported it,
such as a dispute, a dashboard refund or a second payment on one page. adopted: our charge, restored after lost
commits. legacy: stored before schema 9, so a failure is not proof. manual: a repayment outside the provider, which an
operator recorded. Its provider knows nothing of it. imported_paid, imported_unpaid: another system''s charge, named
for its state when it was imported.';

CREATE TABLE payments.unreviewed_imports (
    merchant text COLLATE "C" NOT NULL,
    trade_no text COLLATE "C" NOT NULL,
    provider text COLLATE "C" NOT NULL,
    account  text COLLATE "C" NOT NULL,
    number   text COLLATE "C" NOT NULL,
    paid_at  timestamptz NOT NULL,
    PRIMARY KEY (trade_no, provider, merchant)
);

COMMENT ON TABLE payments.unreviewed_imports IS
'Imported payments that a statement may still list as another program''s. statement_review empties it.';
COMMENT ON COLUMN payments.unreviewed_imports.merchant IS 'The merchant of the charge.';
COMMENT ON COLUMN payments.unreviewed_imports.trade_no IS 'The provider''s ID of the payment.';
COMMENT ON COLUMN payments.unreviewed_imports.provider IS 'As in payments.movements.';
COMMENT ON COLUMN payments.unreviewed_imports.account IS 'As in payments.movements.';
COMMENT ON COLUMN payments.unreviewed_imports.number IS 'As in payments.movements.';
COMMENT ON COLUMN payments.unreviewed_imports.paid_at IS 'When it was paid. No earlier line is about it.';

-- In a database that is distributed already, the table joins its merchants' orders.
DO $do$
BEGIN
    IF pg_catalog.to_regclass('pg_catalog.pg_dist_partition') IS NULL THEN
        RETURN;
    END IF;
    IF EXISTS (SELECT FROM pg_catalog.pg_dist_partition WHERE logicalrelid = 'payments.orders'::regclass) THEN
        PERFORM pg_catalog.create_distributed_table(
            'payments.unreviewed_imports', 'merchant', colocate_with => 'payments.orders');
    END IF;
END;
$do$;
