-- A direct debit that the provider has rejected with an unknown code is no longer in flight, so its doubt can end early.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
ALTER TABLE payments.movements ADD COLUMN rejection_holds_at timestamptz;
ALTER TYPE payments.evidence ADD ATTRIBUTE rejection_lag interval;

COMMENT ON COLUMN payments.movements.rejection_holds_at IS
'The provider rejected the only request with an unknown code. It is not sent again, and from this time on "not found" makes that a decline.';
COMMENT ON COLUMN payments.evidence.rejection_lag IS
'The provider rejected the only request with an unknown code. For so long, a status query may still miss a payment.';

-- The trigger must also notice a card that the provider reports late. The functions' install creates it again, in this transaction.
DROP TRIGGER IF EXISTS late_data_is_erased ON payments.movements;
-- Such cards may lie behind the cursor of erase_old_orders, so it visits every order once more.
UPDATE payments.installation SET erased_until = NULL WHERE only_row;
