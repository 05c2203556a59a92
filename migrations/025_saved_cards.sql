-- Adds the payment method that a charge has saved, and the provider's advice after a decline.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
ALTER TABLE payments.movements
    ADD COLUMN saved_method text,
    ADD COLUMN failure_advice text,
    ADD COLUMN needs_buyer boolean NOT NULL DEFAULT false;
ALTER TYPE payments.evidence ADD ATTRIBUTE saved_method text, ADD ATTRIBUTE advice text, ADD ATTRIBUTE needs_buyer boolean;

COMMENT ON COLUMN payments.movements.saved_method IS
'The provider''s ID of the payment method that this charge has saved. It is empty after erasure, so that a late report does not restore it.';
COMMENT ON COLUMN payments.movements.failure_advice IS 'The provider''s advice on retrying a declined charge, such as try_again_later.';
COMMENT ON COLUMN payments.movements.needs_buyer IS 'This off-session charge was declined, and its card must not be tried again without the buyer.';
COMMENT ON COLUMN payments.evidence.saved_method IS 'The provider''s ID of the payment method that the payment has saved.';
COMMENT ON COLUMN payments.evidence.advice IS 'The provider''s advice on retrying a declined charge.';
COMMENT ON COLUMN payments.evidence.needs_buyer IS 'The declined card must not be tried again without the buyer.';
