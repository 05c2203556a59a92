-- A dispute can be partly won, and its webhook can be missed.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
ALTER TABLE payments.movements ADD COLUMN reinstated bigint;
ALTER TYPE payments.evidence ADD ATTRIBUTE reinstated bigint;

COMMENT ON COLUMN payments.movements.reinstated IS
'The part of a lost dispute that the merchant has got back. amount does not include it.';
COMMENT ON COLUMN payments.evidence.reinstated IS 'The part of dispute_amount that the merchant has got back.';

CREATE TABLE payments.dispute_checks (
    account      text COLLATE "C" NOT NULL,
    provider     text COLLATE "C" NOT NULL,
    began_at     timestamptz NOT NULL,
    listed_until timestamptz,
    PRIMARY KEY (account, provider)
);

COMMENT ON TABLE payments.dispute_checks IS 'When each provider account was last asked about its disputes.';
COMMENT ON COLUMN payments.dispute_checks.account IS 'The provider account, as in payments.movements.';
COMMENT ON COLUMN payments.dispute_checks.provider IS 'The provider.';
COMMENT ON COLUMN payments.dispute_checks.began_at IS 'When the latest check began.';
COMMENT ON COLUMN payments.dispute_checks.listed_until IS 'The dispute events up to this time have been applied.';
