-- A provider shows more IDs for one payment than the trade_no that payonce works with, and each must find the order.
CREATE TABLE payments.provider_ids (
    provider_id text COLLATE "C" NOT NULL,
    merchant    text COLLATE "C" NOT NULL,
    charge_id   text COLLATE "C" NOT NULL,
    PRIMARY KEY (provider_id, merchant, charge_id)
);
COMMENT ON TABLE payments.provider_ids IS 'Further IDs that a provider has shown for a payment. They serve searches only, and never match evidence.';
COMMENT ON COLUMN payments.provider_ids.provider_id IS 'Such as a Checkout Session, a receipt number or an earlier trade_no.';
COMMENT ON COLUMN payments.provider_ids.merchant IS 'The charge''s merchant.';
COMMENT ON COLUMN payments.provider_ids.charge_id IS 'The charge.';

ALTER TYPE payments.evidence ADD ATTRIBUTE other_ids text[];
COMMENT ON COLUMN payments.evidence.other_ids IS 'The provider''s further IDs of the payment, for payments.provider_ids.';

-- In a database that is distributed already, the table joins its merchants' orders.
DO $do$
BEGIN
    IF pg_catalog.to_regclass('pg_catalog.pg_dist_partition') IS NULL THEN
        RETURN;
    END IF;
    IF EXISTS (SELECT FROM pg_catalog.pg_dist_partition WHERE logicalrelid = 'payments.orders'::regclass) THEN
        PERFORM pg_catalog.create_distributed_table('payments.provider_ids', 'merchant', colocate_with => 'payments.orders');
    END IF;
END;
$do$;
