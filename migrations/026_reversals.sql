-- A reversal returns whatever has been paid when it arrives, so it is recorded before it is sent.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
ALTER TABLE payments.movements ADD COLUMN reversal_sent_at timestamptz;
COMMENT ON COLUMN payments.movements.reversal_sent_at IS
'When the latest reversal that the provider has not refused was sent. While it is set, no report of a payment makes the charge succeed.';
