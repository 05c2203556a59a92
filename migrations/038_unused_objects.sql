-- Drops what only the servers of long-gone releases used.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
DROP FUNCTION IF EXISTS payments.refuse_old_write() CASCADE;
DROP TYPE payments.charge_result, payments.due_charge, payments.due_refund, payments.refund_result,
    payments.refund_view CASCADE;
DROP TYPE IF EXISTS payments.charge_of_3 CASCADE;
DROP TABLE IF EXISTS payments.refunds_of_3 CASCADE;
ALTER TYPE payments.task DROP ATTRIBUTE quiet;

CREATE OR REPLACE VIEW payments.charges AS
SELECT m.movement_id AS charge_id, m.order_id, m.merchant COLLATE "default" AS merchant, m.idempotency_key, m.fence,
       m.provider, m.method, m.amount::bigint AS amount, m.currency, m.attempt, m.status::text AS status, m.trade_no,
       m.next_action, m.failure_kind, m.failure_code, m.failure_message, m.due_at, m.sent_at AS unanswered_at,
       m.inquiries, m.created_at, m.updated_at, m.kind, m.of_id, m.number, m.parameter_hash AS terms, m.payable_until
  FROM payments.movements AS m
 WHERE m.kind = 'charge';
CREATE OR REPLACE VIEW payments.refunds AS
SELECT m.movement_id AS refund_id, m.order_id, m.of_id AS charge_id, m.merchant COLLATE "default" AS merchant,
       m.idempotency_key, m.fence, m.amount::bigint AS amount, m.currency, m.status::text AS status, m.trade_no,
       m.failure_kind, m.failure_code, m.failure_message, m.due_at, m.sent_at AS unanswered_at, m.inquiries,
       m.created_at, m.updated_at, m.number, m.provider
  FROM payments.movements AS m
 WHERE m.kind = 'refund';
DROP FUNCTION payments.readable(text, text);

COMMENT ON COLUMN payments.movements.of_id IS 'The charge that a refund or dispute belongs to.';
