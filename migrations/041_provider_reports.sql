-- A status query can show a dispute or a short bank transfer, and a provider's message counts as personal data.
-- payonce migrate creates the trigger again, with that column in its condition.
DROP TRIGGER IF EXISTS late_data_is_erased ON payments.movements;
ALTER TYPE payments.evidence ADD ATTRIBUTE dispute_event text, ADD ATTRIBUTE received bigint;
COMMENT ON COLUMN payments.evidence.dispute_event IS
'The dispute that a status query shows, named as its webhook would be. code is then its reason.';
COMMENT ON COLUMN payments.evidence.received IS 'The part of an unpaid charge''s amount that has reached the provider.';

-- Erase the messages of the orders that are erased already. An order with no other personal data got no journal entry,
-- so the cursor of the retention period counts too.
SET LOCAL statement_timeout = 0;
DO $do$
DECLARE
    v_erased_until timestamptz := (SELECT i.erased_until FROM payments.installation AS i);
BEGIN
    UPDATE payments.movements AS m
       SET failure_message = NULL
     WHERE m.failure_message IS NOT NULL AND (m.created_at < v_erased_until OR EXISTS (
               SELECT FROM payments.journal AS j
                WHERE j.merchant = m.merchant AND j.order_id = m.order_id AND j.event = 'order_erased'
                  AND j.at >= m.created_at));
END;
$do$;
