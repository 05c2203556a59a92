-- A status query can show a dispute or a short bank transfer, and a provider's message counts as personal data.
-- payonce migrate creates the trigger again, with that column in its condition, and erases the stored messages
-- (fill.go).
DROP TRIGGER IF EXISTS late_data_is_erased ON payments.movements;
ALTER TYPE payments.evidence ADD ATTRIBUTE dispute_event text, ADD ATTRIBUTE received bigint;
COMMENT ON COLUMN payments.evidence.dispute_event IS
'The dispute that a status query shows, named as its webhook would be. code is then its reason.';
COMMENT ON COLUMN payments.evidence.received IS 'The part of an unpaid charge''s amount that has reached the provider.';
