-- payonce migrate creates this trigger again, with its present condition.
DROP TRIGGER IF EXISTS late_data_is_erased ON payments.movements;

-- A status query can show a dispute or a short bank transfer.
ALTER TYPE payments.evidence ADD ATTRIBUTE dispute_event text, ADD ATTRIBUTE received bigint;
COMMENT ON COLUMN payments.evidence.dispute_event IS
'The dispute that a status query shows, named as its webhook would be. code is then its reason.';
COMMENT ON COLUMN payments.evidence.received IS 'The part of an unpaid charge''s amount that has reached the provider.';
