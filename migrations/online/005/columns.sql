-- Columns that the servers of schema version 3 do not mind.
ALTER TABLE payments.orders
    ADD COLUMN IF NOT EXISTS open_charge_id text,
    ADD COLUMN IF NOT EXISTS refunded bigint NOT NULL DEFAULT 0,
    ADD COLUMN IF NOT EXISTS plain boolean NOT NULL DEFAULT false,
    ADD COLUMN IF NOT EXISTS expires_at timestamptz,
    ADD COLUMN IF NOT EXISTS ends boolean NOT NULL DEFAULT false,
    ADD COLUMN IF NOT EXISTS due_at timestamptz,
    ADD COLUMN IF NOT EXISTS cancelled_at timestamptz;
ALTER TABLE payments.charges
    ADD COLUMN IF NOT EXISTS kind text NOT NULL DEFAULT 'charge',
    ADD COLUMN IF NOT EXISTS of_id text,
    ADD COLUMN IF NOT EXISTS number text COLLATE "C",
    ADD COLUMN IF NOT EXISTS terms text NOT NULL DEFAULT '',
    ADD COLUMN IF NOT EXISTS payable_until timestamptz;
ALTER TABLE payments.refunds
    ADD COLUMN IF NOT EXISTS provider text,
    ADD COLUMN IF NOT EXISTS counted text; -- the status with which it is in payments.orders.refunded
DO $do$
BEGIN
    -- An index is to outlive the languages of the operating system.
    IF NOT EXISTS (SELECT FROM pg_attribute AS a
                    WHERE a.attrelid = 'payments.orders'::regclass AND a.attname = 'merchant' AND a.attcollation = '"C"'::regcollation)
    THEN
        ALTER TABLE payments.orders ALTER COLUMN merchant TYPE text COLLATE "C";
    END IF;
    -- It returns whole rows: statements that call it have to be planned anew.
    IF to_regprocedure('payments.get_charge(text, text)') IS NOT NULL THEN
        ALTER FUNCTION payments.get_charge(text, text) VOLATILE;
    END IF;
END;
$do$;
