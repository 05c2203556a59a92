-- Names the states that payments.movements kept in empty strings, nulls and -infinity. An unfinished upgrade may have
-- added the columns already.
LOCK TABLE payments.orders, payments.movements IN ACCESS EXCLUSIVE MODE;
-- PostgreSQL refuses to add a column with a default while a function has a default of the table's row type.
DO $do$
DECLARE
    v_function regprocedure;
BEGIN
    FOR v_function IN
        SELECT p.oid FROM pg_proc AS p
         WHERE p.pronamespace = 'payments'::regnamespace AND p.prokind = 'f'
           AND pg_get_function_arguments(p.oid) ~ 'DEFAULT NULL::(payments\.)?movements'
    LOOP
        EXECUTE format('DROP FUNCTION %s', v_function);
    END LOOP;
END;
$do$;
DO $do$
DECLARE
    -- Existing rows start with the more common origin, so only the others are rewritten.
    v_common text := (SELECT CASE WHEN count(s.direct) * 2 > count(*) THEN 'client' ELSE 'legacy' END
                        FROM (SELECT m.direct FROM payments.movements AS m TABLESAMPLE SYSTEM (1) LIMIT 10000) AS s);
BEGIN
    IF to_regtype('payments.origin') IS NOT NULL THEN
        RETURN;
    END IF;
    CREATE TYPE payments.origin AS ENUM ('client', 'automatic', 'external', 'adopted', 'legacy');
    CREATE TYPE payments.request_state AS ENUM ('unsent', 'in_flight', 'settled');
    EXECUTE format('ALTER TABLE payments.movements ADD COLUMN origin payments.origin NOT NULL DEFAULT %L, '
                   'ADD COLUMN request_state payments.request_state NOT NULL DEFAULT ''settled'', ADD COLUMN key_hash text', v_common);

    -- The last place that decodes how released versions stored an attempt's origin. The migration drops it.
    CREATE FUNCTION payments.decode_origin(p_kind text, p_status text, p_key text, p_direct boolean) RETURNS payments.origin
    LANGUAGE sql IMMUTABLE AS $function$
        SELECT CASE
            WHEN p_key = '(adopted)' THEN 'adopted'
            WHEN p_key <> '' THEN CASE WHEN p_direct IS NULL THEN 'legacy'::payments.origin ELSE 'client' END
            WHEN p_kind <> 'refund' OR NOT p_direct THEN 'external'
            WHEN p_direct OR p_status IN ('processing', 'in_doubt') THEN 'automatic'
            ELSE 'legacy' END
    $function$;
END;
$do$;

UPDATE payments.movements AS m
   SET origin = payments.decode_origin(m.kind, m.status::text, m.idempotency_key, m.direct)
 WHERE m.origin <> payments.decode_origin(m.kind, m.status::text, m.idempotency_key, m.direct);

-- Only these rows can have a key's hash, or a request that is not settled. Each condition has an index.
UPDATE payments.movements AS m
   SET key_hash = CASE WHEN m.kind = 'refund' THEN nullif(m.terms, '') END,
       request_state = CASE WHEN m.status IN ('pending', 'succeeded') OR NOT isfinite(m.sent_at) THEN 'settled'::payments.request_state
                            WHEN m.sent_at IS NOT NULL THEN 'in_flight'
                            WHEN m.status <> 'failed' AND m.kind = 'refund' THEN 'unsent' ELSE 'settled' END
 WHERE (m.origin = 'external' OR m.due_at IS NOT NULL OR m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
   AND (m.kind = 'refund' AND m.terms <> coalesce(m.key_hash, '')
        OR m.status IN ('processing', 'in_doubt')
        -- A charge that was refused or closed is never sent again.
        OR m.status = 'failed' AND isfinite(m.sent_at) AND (m.kind = 'refund' OR m.failure_kind = 'unsent'));
UPDATE payments.movements AS m SET direct = true WHERE m.due_at IS NOT NULL AND m.origin = 'automatic' AND m.direct IS NULL;
DROP FUNCTION payments.decode_origin;
DROP INDEX IF EXISTS payments.movements_external;
ALTER TABLE payments.movements ALTER COLUMN origin SET DEFAULT 'client';

ALTER TABLE payments.movements RENAME COLUMN terms TO parameter_hash;
ALTER TABLE payments.orders RENAME COLUMN plain TO fast_path;
ALTER TABLE payments.orders RENAME COLUMN ends TO explicit_expiry;
ALTER TABLE payments.orders ADD COLUMN reserved_until timestamptz;
ALTER INDEX payments.orders_apart RENAME TO orders_exceptions;
ALTER TYPE payments.movement_result ADD ATTRIBUTE may_send boolean;
ALTER TABLE payments.movements ADD COLUMN reason text, ADD COLUMN stalled_since timestamptz;
ALTER TYPE payments.evidence ADD ATTRIBUTE unattended boolean;
ALTER TYPE payments.evidence ADD ATTRIBUTE resending boolean;
ALTER TYPE payments.evidence ADD ATTRIBUTE mismatch boolean;
ALTER TYPE payments.evidence ADD ATTRIBUTE inquiry int;

CREATE TYPE payments.order_state AS (
    order_id       text,
    amount         bigint,
    currency       text,
    status         text,
    paid_charge_id text,
    open_charge_id text,
    refunded       bigint,
    disputed       bigint,
    expires_at     timestamptz,
    cancelled_at   timestamptz,
    created_at     timestamptz,
    updated_at     timestamptz,
    metadata       jsonb
);
-- They now return that type, which CREATE OR REPLACE refuses.
DROP FUNCTION IF EXISTS payments.get_order(text, text), payments.list_orders(text, timestamptz, timestamptz, text, text, text, int);

COMMENT ON TYPE payments.order_state IS 'An order as the API reads it. describe_order fills each attribute from the column of payments.orders with its name.';
COMMENT ON COLUMN payments.order_state.order_id IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.amount IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.currency IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.status IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.paid_charge_id IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.open_charge_id IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.refunded IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.expires_at IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.cancelled_at IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.created_at IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.updated_at IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.metadata IS 'As in payments.orders.';
COMMENT ON COLUMN payments.order_state.disputed IS 'The amount of open and lost disputes.';
COMMENT ON TYPE payments.origin IS 'Who started a movement; see payments.movements.';
COMMENT ON TYPE payments.request_state IS 'Whether a request of ours may still take effect; see payments.movements.';
COMMENT ON COLUMN payments.movements.origin IS
    'client: an API request. automatic: payonce''s own refund of an excess payment. external: the provider reported it, such as a dispute, a '
    'dashboard refund or a second payment on one page. adopted: our charge, restored after lost commits. legacy: stored before schema 9, so a failure is not proof.';
COMMENT ON COLUMN payments.movements.request_state IS
    'unsent: a refund that waits for the reconciler to send it. in_flight: a request was sent at sent_at, and its result is unknown. settled: no request can still take effect.';
COMMENT ON COLUMN payments.movements.sent_at IS 'When the latest request was sent. It has a meaning only while request_state is in_flight.';
COMMENT ON COLUMN payments.movements.key_hash IS 'A hash of the idempotency key that created a client''s refund. A later key may resend the refund, but does not change this.';
COMMENT ON COLUMN payments.movements.parameter_hash IS 'A hash of the provider''s own request fields. A request with the same hash continues this charge.';
COMMENT ON COLUMN payments.movements.direct IS 'True: our request alone moves the money. It is unknown, and null, in rows from before schema 9.';
COMMENT ON COLUMN payments.movements.idempotency_key IS 'The key of the client''s latest request for it. Only that key may take it over. Other origins store a placeholder.';
COMMENT ON COLUMN payments.movements.fence IS 'The fencing token of that key''s latest claim. It is 0 without a key, and once a refund has its response.';
COMMENT ON COLUMN payments.movements.of_id IS 'The charge that a refund or dispute belongs to. Servers of schema 12 read it under this name.';
COMMENT ON COLUMN payments.movements.number IS
    'Our merchant reference at the provider. It is null for a second payment on one page, and for a charge of schema 3, which used its order ID.';
COMMENT ON COLUMN payments.movements.status IS
    'processing: a server holds it and calls the provider. pending: the provider accepted it, and the buyer or a bank has yet to act. Or succeeded, failed or in_doubt.';
COMMENT ON COLUMN payments.movements.inquiries IS 'How many status queries the reconciler has made.';
COMMENT ON COLUMN payments.orders.fast_path IS 'True: the order has only its first charge, so finish_attempt may mark it paid without the transition table.';
COMMENT ON COLUMN payments.orders.explicit_expiry IS 'True: the merchant set expires_at. Otherwise each new charge extends it.';
COMMENT ON COLUMN payments.movement_result.may_send IS 'True: the order and the reference allow the request to be sent, or sent again.';
COMMENT ON COLUMN payments.movement_result.quiet IS 'The name under which servers of schema 12 read may_send.';
COMMENT ON COLUMN payments.orders.reserved_until IS 'The buyer is changing the payment method, so the stock stays reserved until then even without a charge.';
COMMENT ON COLUMN payments.orders.due_at IS 'The timer of expires_at or reserved_until. It is set only while no charge is open, which has its own.';
COMMENT ON COLUMN payments.movements.reason IS 'The reason in a client''s refund request. A resend must repeat it. It is null after erasure.';
COMMENT ON COLUMN payments.movements.stalled_since IS
    'Since when every status query or close has failed, or has left an expired charge open. It is null after one that worked.';
COMMENT ON COLUMN payments.evidence.unattended IS 'No client is waiting for this result.';
COMMENT ON COLUMN payments.evidence.resending IS 'Set by apply_evidence: the reconciler sends this refund again if the provider has not applied it.';
COMMENT ON COLUMN payments.evidence.inquiry IS
    'The attempt''s inquiries when the reconciler claimed it without a key. Such claims share one fencing token, and this tells them apart.';
COMMENT ON COLUMN payments.evidence.mismatch IS 'Set by screen_evidence: the provider responded, but about other money.';
