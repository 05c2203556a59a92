-- Adds the repayments that operators record, and the state of a payment that is submitted and awaits its money.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
ALTER TYPE payments.origin ADD VALUE 'manual';
ALTER TABLE payments.movements ADD COLUMN submitted boolean NOT NULL DEFAULT false;
ALTER TYPE payments.evidence ADD ATTRIBUTE submitted boolean;

COMMENT ON COLUMN payments.movements.origin IS
    'client: an API request. automatic: payonce''s own refund of an excess payment. external: the provider reported it, such as a dispute, a '
    'dashboard refund or a second payment on one page. adopted: our charge, restored after lost commits. legacy: stored before schema 9, so a failure is not proof. '
    'manual: a repayment outside the provider, which an operator recorded. Its provider knows nothing of it.';
COMMENT ON COLUMN payments.movements.submitted IS
    'The buyer has submitted this pending charge, as a voucher, bank transfer or bank debit, and its money has yet to arrive.';
COMMENT ON COLUMN payments.evidence.submitted IS 'As in payments.movements.';
