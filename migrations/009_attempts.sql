-- Attempts and evidence. No table is rewritten or scanned.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;

CREATE TABLE payments.installation (
    installation_id text NOT NULL,
    only_row        boolean PRIMARY KEY DEFAULT true CHECK (only_row)
);
INSERT INTO payments.installation (installation_id) VALUES (replace(gen_random_uuid()::text, '-', ''));
COMMENT ON TABLE payments.installation IS 'One row about this installation.';
COMMENT ON COLUMN payments.installation.installation_id IS 'Random. Charge IDs and provider references are derived from it.';
COMMENT ON COLUMN payments.installation.only_row IS 'Keeps the table at one row.';

ALTER TABLE payments.movements
    ADD COLUMN direct boolean,
    ADD COLUMN debiting boolean NOT NULL DEFAULT false,
    ADD COLUMN spent boolean NOT NULL DEFAULT false,
    ADD COLUMN unmarked boolean NOT NULL DEFAULT false,
    ADD COLUMN rechecks int NOT NULL DEFAULT 0,
    ADD COLUMN earlier_sent_at timestamptz,
    ADD COLUMN queried_at timestamptz,
    ADD COLUMN token text;
COMMENT ON TABLE payments.movements IS
    'One row per attempt at a provider: a charge, a refund or a dispute. Its reference never changes; a new reference is a new row.';
COMMENT ON COLUMN payments.movements.direct IS
    'True: our request alone moves the money. Null: a version before schema 9 made the attempt, so its failure is not proof.';
COMMENT ON COLUMN payments.movements.debiting IS 'The charge is pending because a debit is in progress, not because the buyer has yet to act.';
COMMENT ON COLUMN payments.movements.spent IS 'The provider will not accept this reference for another try.';
COMMENT ON COLUMN payments.movements.unmarked IS 'Paid under the bare order ID, and no report carried our mark: it could be another system''s payment.';
COMMENT ON COLUMN payments.movements.rechecks IS 'How many status queries remain although the attempt has a final state.';
COMMENT ON COLUMN payments.movements.earlier_sent_at IS 'While processing: when an earlier holder sent a request whose result is unknown.';
COMMENT ON COLUMN payments.movements.queried_at IS 'Charge: when a repeated request last caused a status query. Dispute: the time of the newest report.';
COMMENT ON COLUMN payments.movements.token IS 'Known only to the call that opened the attempt, in case its response is lost. Null: the charge ID serves.';
COMMENT ON COLUMN payments.movements.sent_at IS
    'When the latest request with an unknown result was sent. -infinity: there is none. Null: an automatic refund that is not sent yet.';
COMMENT ON COLUMN payments.movements.attempt IS 'Counts the charges of an order, or the attempts of a refund, from 1.';
COMMENT ON COLUMN payments.movements.terms IS
    'Charge: a hash of the provider''s own fields; with the same terms the buyer gets the same charge. Refund: a hash of the key that created it.';
COMMENT ON COLUMN payments.movements.failure_kind IS
    'refused: declined; unsent: the provider did not apply it; closed: it can no longer be paid; returned: it was accepted or paid, then reversed.';

-- Domains, since PostgreSQL caches their constraints and parses a table's CHECK for every
-- statement. They get their constraints last: a change to a constrained type rewrites the table.
CREATE DOMAIN payments.positive_amount AS bigint;
CREATE DOMAIN payments.order_status AS text;
CREATE DOMAIN payments.movement_status AS text;
COMMENT ON DOMAIN payments.positive_amount IS 'Minor units of a currency, above zero.';
COMMENT ON DOMAIN payments.order_status IS 'The status of an order.';
COMMENT ON DOMAIN payments.movement_status IS 'The status of a charge, refund or dispute.';
ALTER TABLE payments.orders ALTER COLUMN amount TYPE payments.positive_amount, ALTER COLUMN status TYPE payments.order_status;
-- A column's type cannot change while a view reads it, and released servers need the views' row types.
DO $do$
DECLARE
    c_amount CONSTANT text := '(m\.)?amount,';
    c_status CONSTANT text := '(m\.)?status,';
    v_views  text := 'CREATE OR REPLACE VIEW payments.charges AS ' || pg_get_viewdef('payments.charges')
                     || 'CREATE OR REPLACE VIEW payments.refunds AS ' || pg_get_viewdef('payments.refunds');
BEGIN
    EXECUTE regexp_replace(regexp_replace(v_views, c_amount, 'NULL::bigint AS amount,', 'g'), c_status, 'NULL::text AS status,', 'g');
    ALTER TABLE payments.movements ALTER COLUMN amount TYPE payments.positive_amount, ALTER COLUMN status TYPE payments.movement_status;
    EXECUTE regexp_replace(regexp_replace(v_views, c_amount, 'm.amount::bigint,', 'g'), c_status, 'm.status::text,', 'g');
END;
$do$;
-- NOT VALID skips the scan of existing rows; every new value is checked.
ALTER DOMAIN payments.positive_amount ADD CONSTRAINT is_positive CHECK (VALUE > 0) NOT VALID;
ALTER DOMAIN payments.order_status ADD CONSTRAINT is_known
    CHECK (VALUE IN ('pending', 'processing', 'paid', 'partially_refunded', 'refunded', 'closed')) NOT VALID;
ALTER DOMAIN payments.movement_status ADD CONSTRAINT is_known
    CHECK (VALUE IN ('processing', 'pending', 'succeeded', 'failed', 'in_doubt')) NOT VALID;

ALTER TYPE payments.answer RENAME TO movement_result;
COMMENT ON TYPE payments.movement_result IS 'The result of a function for charges and refunds: guard.result with more outcomes and the attempt.';
COMMENT ON COLUMN payments.movement_result.quiet IS 'True: the order and the reference allow the request to be sent, or sent again.';
COMMENT ON COLUMN payments.task.task IS 'query the provider; close the charge; send an automatic refund; resend it after a query; or skip.';
COMMENT ON COLUMN payments.task.quiet IS 'For servers of schema version 7.';

CREATE TYPE payments.match AS (
    outcome text,
    charge  payments.movements,
    refund  payments.movements
);
COMMENT ON TYPE payments.match IS 'The result of match_attempt.';
COMMENT ON COLUMN payments.match.outcome IS
    'matched; unknown: no such charge; foreign: another system''s; amount_mismatch; earlier_payment: older than the charge; '
    'unknown_refund; other_payment or other_refund: our reference with a second provider ID.';
COMMENT ON COLUMN payments.match.charge IS 'The charge, unless the outcome is unknown.';
COMMENT ON COLUMN payments.match.refund IS 'The refund attempt, if one was found.';

CREATE TYPE payments.evidence AS (
    source           text,
    result           text,
    conclusive       boolean,
    in_flight        boolean,
    in_flight_window interval,
    first_request    boolean,
    spent            boolean,
    retry_after      interval,
    kind             text,
    provider         text,
    account          text,
    number           text,
    trade_no         text,
    mark             text,
    order_id         text,
    amount           bigint,
    currency         text,
    other_amount     bigint,
    other_currency   text,
    paid_at          timestamptz,
    next_action      jsonb,
    payable_until    timestamptz,
    debiting         boolean,
    refunded         boolean,
    refunded_total   bigint,
    refund_number    text,
    refund_trade_no  text,
    refund_amount    bigint,
    undelivered      boolean,
    dispute_id       text,
    dispute_amount   bigint,
    respond_by       timestamptz,
    reported_at      timestamptz,
    code             text,
    message          text,
    request_id       text
);
COMMENT ON TYPE payments.evidence IS 'What a provider reported about a payment, refund or dispute. What it did not say is null.';
COMMENT ON COLUMN payments.evidence.source IS 'response, query, webhook, statement or operator.';
COMMENT ON COLUMN payments.evidence.result IS 'succeeded, pending, declined, closed, returned (money moved and came back), not_applied (rejected for now, or not found) or unknown.';
COMMENT ON COLUMN payments.evidence.conclusive IS 'The result is the state of the payment or refund itself, so no request in flight can change it.';
COMMENT ON COLUMN payments.evidence.in_flight IS 'The holder sent a request whose result is unknown.';
COMMENT ON COLUMN payments.evidence.in_flight_window IS 'How long such a request may still take effect.';
COMMENT ON COLUMN payments.evidence.first_request IS 'This is the response to the first request under this reference.';
COMMENT ON COLUMN payments.evidence.spent IS 'The reference cannot be used for another try.';
COMMENT ON COLUMN payments.evidence.retry_after IS 'How long the provider asked not to be called.';
COMMENT ON COLUMN payments.evidence.kind IS 'charge or refund.';
COMMENT ON COLUMN payments.evidence.provider IS 'The provider.';
COMMENT ON COLUMN payments.evidence.account IS 'The provider account, as in payments.movements.';
COMMENT ON COLUMN payments.evidence.number IS 'Our reference of the payment.';
COMMENT ON COLUMN payments.evidence.trade_no IS 'The provider''s ID of the payment.';
COMMENT ON COLUMN payments.evidence.mark IS 'The charge ID that the provider passed back; any other text is another system''s.';
COMMENT ON COLUMN payments.evidence.order_id IS 'The order ID that the provider passed back. It labels cases and matches nothing.';
COMMENT ON COLUMN payments.evidence.amount IS 'The amount of the payment, in minor units.';
COMMENT ON COLUMN payments.evidence.currency IS 'Its currency.';
COMMENT ON COLUMN payments.evidence.other_amount IS 'The same payment in a second currency, with multi-currency pricing.';
COMMENT ON COLUMN payments.evidence.other_currency IS 'That currency.';
COMMENT ON COLUMN payments.evidence.paid_at IS 'When it was paid, by the provider''s clock.';
COMMENT ON COLUMN payments.evidence.next_action IS 'What the buyer needs to pay.';
COMMENT ON COLUMN payments.evidence.payable_until IS 'Until when the buyer can use next_action.';
COMMENT ON COLUMN payments.evidence.debiting IS 'A debit is in progress.';
COMMENT ON COLUMN payments.evidence.refunded IS 'Some or all of the payment has been refunded.';
COMMENT ON COLUMN payments.evidence.refunded_total IS 'How much, if the provider says.';
COMMENT ON COLUMN payments.evidence.refund_number IS 'The merchant reference of a refund.';
COMMENT ON COLUMN payments.evidence.refund_trade_no IS 'The provider''s ID of the refund.';
COMMENT ON COLUMN payments.evidence.refund_amount IS 'Its amount.';
COMMENT ON COLUMN payments.evidence.undelivered IS 'The refund waits at the provider, because it cannot reach the buyer.';
COMMENT ON COLUMN payments.evidence.dispute_id IS 'The provider''s ID of a dispute or warning.';
COMMENT ON COLUMN payments.evidence.dispute_amount IS 'The disputed amount.';
COMMENT ON COLUMN payments.evidence.respond_by IS 'The deadline for contesting the dispute.';
COMMENT ON COLUMN payments.evidence.reported_at IS 'When the reported state of the dispute held.';
COMMENT ON COLUMN payments.evidence.code IS 'The provider''s code, or the reason of a dispute.';
COMMENT ON COLUMN payments.evidence.message IS 'The provider''s explanation.';
COMMENT ON COLUMN payments.evidence.request_id IS 'The provider''s ID of the call.';
