-- One kind of row for all money that moves at a provider: charges become movements
-- where they are, and the refunds join them. Nothing that is large is rewritten, and
-- what takes long in a large table is done ahead of this, while calls go on.
-- Columns that the servers of schema version 3 do not mind.
ALTER TABLE payments.orders
    ADD COLUMN IF NOT EXISTS open_charge_id text,
    ADD COLUMN IF NOT EXISTS refunded bigint NOT NULL DEFAULT 0,
    ADD COLUMN IF NOT EXISTS plain boolean NOT NULL DEFAULT false,
    ADD COLUMN IF NOT EXISTS expires_at timestamptz,
    ADD COLUMN IF NOT EXISTS ends boolean NOT NULL DEFAULT false,
    ADD COLUMN IF NOT EXISTS due_at timestamptz,
    ADD COLUMN IF NOT EXISTS cancelled_at timestamptz;
ALTER TABLE payments.charges
    ADD COLUMN IF NOT EXISTS kind text NOT NULL DEFAULT 'charge',
    ADD COLUMN IF NOT EXISTS of_id text,
    ADD COLUMN IF NOT EXISTS number text COLLATE "C",
    ADD COLUMN IF NOT EXISTS terms text NOT NULL DEFAULT '',
    ADD COLUMN IF NOT EXISTS payable_until timestamptz;
ALTER TABLE payments.refunds
    ADD COLUMN IF NOT EXISTS provider text,
    ADD COLUMN IF NOT EXISTS counted text; -- the status with which it is in payments.orders.refunded
DO $do$
BEGIN
    -- An index is to outlive the languages of the operating system.
    IF NOT EXISTS (SELECT FROM pg_attribute AS a
                    WHERE a.attrelid = 'payments.orders'::regclass AND a.attname = 'merchant' AND a.attcollation = '"C"'::regcollation)
    THEN
        ALTER TABLE payments.orders ALTER COLUMN merchant TYPE text COLLATE "C";
    END IF;
    -- It returns whole rows: statements that call it have to be planned anew.
    IF to_regprocedure('payments.get_charge(text, text)') IS NOT NULL THEN
        ALTER FUNCTION payments.get_charge(text, text) VOLATILE;
    END IF;
END;
$do$;

-- People search for a provider's number (movements_trade) and for what is rare: an order and
-- a charge that go the usual way enter neither orders_apart nor movements_apart.
CREATE INDEX IF NOT EXISTS orders_due ON payments.orders (due_at) WHERE due_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS orders_created ON payments.orders (merchant, created_at);
CREATE INDEX IF NOT EXISTS orders_processing ON payments.orders (order_id) WHERE status = 'processing';
CREATE UNIQUE INDEX IF NOT EXISTS movements_number ON payments.charges (number, provider COLLATE "C") WHERE kind = 'charge' AND number IS NOT NULL;
CREATE UNIQUE INDEX IF NOT EXISTS movements_back ON payments.charges (number, provider COLLATE "C") WHERE kind <> 'charge';
CREATE INDEX IF NOT EXISTS movements_created ON payments.charges USING brin (created_at) WITH (autosummarize = on);
CREATE INDEX IF NOT EXISTS orders_apart ON payments.orders (created_at, order_id) WHERE refunded > 0 OR NOT plain;
CREATE INDEX IF NOT EXISTS movements_apart ON payments.charges (kind COLLATE "C", created_at, charge_id, failure_kind COLLATE "C") WHERE kind <> 'charge' OR failure_kind IS NOT NULL;
CREATE INDEX IF NOT EXISTS movements_trade ON payments.charges (trade_no COLLATE "C");

-- What changed since that was done ahead; all, where it was not. These are few rows of
-- large tables, which the planner does not know.
SET LOCAL enable_hashjoin = off;
SET LOCAL enable_mergejoin = off;
UPDATE payments.orders AS o
   SET refunded = (SELECT coalesce(sum(b.amount) FILTER (WHERE b.status = 'succeeded'), 0) FROM payments.refunds AS b WHERE b.order_id = o.order_id)
 WHERE o.order_id IN (SELECT r.order_id FROM payments.refunds AS r WHERE r.counted IS DISTINCT FROM r.status);
UPDATE payments.refunds AS r
   SET provider = c.provider, counted = r.status
  FROM payments.charges AS c
 WHERE c.charge_id = r.charge_id AND r.counted IS DISTINCT FROM r.status;

ALTER TABLE payments.charges RENAME TO movements;
ALTER TABLE payments.movements RENAME COLUMN charge_id TO movement_id;
ALTER TABLE payments.movements RENAME COLUMN unanswered_at TO sent_at;
ALTER INDEX payments.charges_pkey RENAME TO movements_pkey;
ALTER INDEX payments.charges_order_id RENAME TO movements_order;
ALTER INDEX payments.charges_due RENAME TO movements_due;

-- Servers of schema version 3 go on with the other types: a call that waits for this
-- transaction to learn what it returns finds nothing where a type is gone.
DROP TYPE payments.operator_result CASCADE;
DROP FUNCTION IF EXISTS payments.get_order(text, text);
DO $do$
BEGIN
    -- A call that waits for this transaction still looks its function up.
    IF to_regprocedure('payments.get_charge(text, text)') IS NOT NULL THEN
        ALTER FUNCTION payments.get_charge(text, text) RENAME TO get_charge_of_3;
        COMMENT ON FUNCTION payments.get_charge_of_3(text, text) IS 'Gone since version 3.';
    END IF;
END;
$do$;

ALTER TABLE payments.movements
    ALTER COLUMN method SET DEFAULT '',
    ALTER COLUMN attempt SET DEFAULT 1;
COMMENT ON TABLE payments.movements IS
    'One row per trade, refund and dispute at a provider. payments.charges and payments.refunds show them apart.';
COMMENT ON COLUMN payments.movements.movement_id IS 'Its number in the API: charge_id, refund_id.';
COMMENT ON COLUMN payments.movements.order_id IS 'The order that is paid, or whose money goes back.';
COMMENT ON COLUMN payments.movements.merchant IS 'Whose it is.';
COMMENT ON COLUMN payments.movements.idempotency_key IS 'The key that began it, and the only one that may take it over; empty: no client waits for it.';
COMMENT ON COLUMN payments.movements.attempt IS 'Counts the charges of an order from 1.';
COMMENT ON COLUMN payments.movements.sent_at IS
    'When the provider was last asked to move the money; -infinity: it has answered since; null: never, or before a charge was answered.';
COMMENT ON COLUMN payments.movements.failure_kind IS
    'refused: by the provider, for good; unsent: the money surely did not move; closed: nobody can pay it any more; '
    'returned: a refund that was made, and that the provider could not give away.';
COMMENT ON COLUMN payments.movements.kind IS 'charge, refund or dispute. A dispute succeeds when its merchant has lost it.';
COMMENT ON COLUMN payments.movements.of_id IS 'The charge whose money goes back.';
COMMENT ON COLUMN payments.movements.number IS
    'Our number of it at the provider. Null: a payment beside another on one page, or a charge of schema version 3, whose number is its order''s.';
COMMENT ON COLUMN payments.movements.terms IS 'A hash of the provider''s own fields: with the same terms, a buyer goes on with the same trade.';
COMMENT ON COLUMN payments.movements.payable_until IS 'Until when the buyer can use next_action; null: as long as the order is open.';

INSERT INTO payments.movements (
    movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, trade_no,
    failure_kind, failure_code, failure_message, due_at, sent_at, inquiries, created_at, updated_at)
SELECT CASE WHEN EXISTS (SELECT FROM payments.movements AS m WHERE m.movement_id = r.refund_id)
            THEN 'rf_' || md5(r.refund_id) ELSE r.refund_id END,
       'refund', r.order_id, r.charge_id, r.merchant, r.idempotency_key, r.fence, r.provider, r.refund_id, r.amount, r.currency,
       r.status, r.trade_no, r.failure_kind, r.failure_code, r.failure_message, r.due_at, coalesce(r.unanswered_at, '-infinity'),
       r.inquiries, r.created_at, r.updated_at
  FROM payments.refunds AS r;
DO $do$
BEGIN
    -- A call may wait for this table, too, and finds it here, empty.
    IF to_regprocedure('payments.get_charge_of_3(text, text)') IS NOT NULL THEN
        TRUNCATE payments.refunds;
        ALTER TABLE payments.refunds RENAME TO refunds_of_3;
        COMMENT ON TABLE payments.refunds_of_3 IS 'Gone since version 3.';
    ELSE
        DROP TABLE payments.refunds;
    END IF;
END;
$do$;

COMMENT ON COLUMN payments.orders.status IS
    'pending: nobody is paying; processing; paid; partially_refunded; refunded; closed: it takes no payment any more.';
COMMENT ON COLUMN payments.orders.open_charge_id IS 'The one charge that the buyer is asked to pay.';
COMMENT ON COLUMN payments.orders.refunded IS 'How much of what paid the order went back.';
COMMENT ON COLUMN payments.orders.plain IS 'True: one charge and nothing else belongs to the order, so that finish pays it in one step.';
COMMENT ON COLUMN payments.orders.expires_at IS 'When the order closes if it is not paid; null: never.';
COMMENT ON COLUMN payments.orders.ends IS 'True: its merchant gave it that time; else a new charge puts it off.';
COMMENT ON COLUMN payments.orders.due_at IS 'The timer of expires_at, set only while no charge is open, which has its own.';
COMMENT ON COLUMN payments.orders.cancelled_at IS 'When its merchant cancelled it; it closes once nobody can pay its charges any more.';

-- Several keys' charges were one trade at the provider: the last one stands for it.
UPDATE payments.movements AS m
   SET status = 'failed', failure_kind = 'closed', failure_code = 'joined', due_at = NULL
 WHERE m.due_at IS NOT NULL AND m.kind = 'charge' AND m.status IN ('pending', 'in_doubt')
   AND EXISTS (SELECT FROM payments.movements AS o
                WHERE o.order_id = m.order_id AND o.kind = 'charge' AND o.provider = m.provider AND o.attempt = m.attempt
                  AND (o.status = 'succeeded'
                       OR o.status IN ('processing', 'pending', 'in_doubt')
                          AND (o.created_at, o.movement_id) > (m.created_at, m.movement_id)));
UPDATE payments.orders AS o
   SET open_charge_id = m.movement_id
  FROM (SELECT DISTINCT ON (c.order_id) c.order_id, c.movement_id
          FROM payments.movements AS c
         WHERE c.due_at IS NOT NULL AND c.kind = 'charge' AND c.status IN ('processing', 'pending', 'in_doubt')
         ORDER BY c.order_id, c.created_at DESC) AS m
 WHERE m.order_id = o.order_id AND o.paid_charge_id IS NULL AND o.status <> 'closed';
-- An order whose charges have all failed is not being paid.
UPDATE payments.orders AS o SET status = 'pending' WHERE o.status = 'processing' AND o.open_charge_id IS NULL;
DROP INDEX payments.orders_processing;
SET LOCAL enable_hashjoin = on;
SET LOCAL enable_mergejoin = on;

ALTER TABLE payments.cases DROP CONSTRAINT cases_kind_check;

-- A call of schema version 3 that waits for this transaction goes on with its old
-- text: reading there has to say "try again" and not to find other rows. It gets as far
-- where payments.charges has the columns of the table, in their order.
CREATE FUNCTION payments.readable(p_search_path text, p_seqscan text)
RETURNS boolean
LANGUAGE sql
IMMUTABLE
SET search_path = pg_catalog, pg_temp
AS 'SELECT true';
CREATE VIEW payments.charges AS
SELECT m.movement_id AS charge_id, m.order_id, m.merchant, m.idempotency_key, m.fence, m.provider, m.method, m.amount, m.currency,
       m.attempt, m.status, m.trade_no, m.next_action, m.failure_kind, m.failure_code, m.failure_message, m.due_at,
       m.sent_at AS unanswered_at, m.inquiries, m.created_at, m.updated_at, m.kind, m.of_id, m.number, m.terms, m.payable_until
  FROM payments.movements AS m
 WHERE m.kind = 'charge' AND payments.readable(current_setting('search_path'), current_setting('enable_seqscan'));
COMMENT ON VIEW payments.charges IS 'The charges among payments.movements.';
CREATE VIEW payments.refunds AS
SELECT m.movement_id AS refund_id, m.order_id, m.of_id AS charge_id, m.merchant, m.idempotency_key, m.fence, m.amount, m.currency,
       m.status, m.trade_no, m.failure_kind, m.failure_code, m.failure_message, m.due_at, m.sent_at AS unanswered_at,
       m.inquiries, m.created_at, m.updated_at, m.number, m.provider
  FROM payments.movements AS m
 WHERE m.kind = 'refund' AND payments.readable(current_setting('search_path'), current_setting('enable_seqscan'));
COMMENT ON VIEW payments.refunds IS 'The refunds among payments.movements.';

CREATE TYPE payments.answer AS (
    outcome          text,
    fence            bigint,
    recovered        boolean,
    response_status  int,
    response_headers jsonb,
    response_body    bytea,
    retry_after_ms   int,
    quiet            boolean,
    number           text,
    at               timestamptz,
    expires_at       timestamptz,
    movement         payments.movements,
    charge           payments.movements
);
COMMENT ON TYPE payments.answer IS 'What the functions for a charge or a refund answer: guard.result with more outcomes and the movement.';
COMMENT ON COLUMN payments.answer.outcome IS 'What happened; the functions'' comments list the outcomes.';
COMMENT ON COLUMN payments.answer.fence IS 'As in guard.result.';
COMMENT ON COLUMN payments.answer.recovered IS 'True: the money may have moved, so that the provider is to be asked first.';
COMMENT ON COLUMN payments.answer.response_status IS 'As in guard.result.';
COMMENT ON COLUMN payments.answer.response_headers IS 'As in guard.result.';
COMMENT ON COLUMN payments.answer.response_body IS 'As in guard.result.';
COMMENT ON COLUMN payments.answer.retry_after_ms IS 'As in guard.result.';
COMMENT ON COLUMN payments.answer.quiet IS
    'True: no earlier request to move this money can still be on its way, so that the provider''s "no such trade" counts.';
COMMENT ON COLUMN payments.answer.number IS 'Of the charge that was asked for and is new: the number that it got.';
COMMENT ON COLUMN payments.answer.at IS 'Of the charge that was asked for and is new: when it began.';
COMMENT ON COLUMN payments.answer.expires_at IS 'Of the charge that was asked for and is new: when its order closes; null: never.';
COMMENT ON COLUMN payments.answer.movement IS 'The charge or refund; null where it is the new charge that was asked for.';
COMMENT ON COLUMN payments.answer.charge IS 'Of a refund: the charge whose money goes back.';

CREATE TYPE payments.task AS (
    task     text,
    scope    text,
    fence    bigint,
    quiet    boolean,
    movement payments.movements,
    charge   payments.movements
);
COMMENT ON TYPE payments.task IS 'What a reconciler has to do.';
COMMENT ON COLUMN payments.task.task IS 'ask the provider what became of it, close the trade there, or send the refund.';
COMMENT ON COLUMN payments.task.scope IS 'The scope of the key that began it.';
COMMENT ON COLUMN payments.task.fence IS 'The fence of the key, which was taken over too; null where there is none to complete.';
COMMENT ON COLUMN payments.task.quiet IS 'As in payments.answer.';
COMMENT ON COLUMN payments.task.movement IS 'The charge or refund.';
COMMENT ON COLUMN payments.task.charge IS 'Of a refund: the charge whose money goes back.';

-- What servers of schema version 3 get from the functions in sql/payments/released.
ALTER TYPE payments.charge_result ALTER ATTRIBUTE charge TYPE payments.charges;
ALTER TYPE payments.due_charge ALTER ATTRIBUTE charge TYPE payments.charges;
DO $do$
DECLARE
    v_column record;
BEGIN
    FOR v_column IN
        SELECT c.oid::regclass AS name, c.relkind, a.attnum, a.attname
          FROM pg_class AS c
          JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum > 0
         WHERE c.oid = ANY ('{payments.charges,payments.refunds,payments.charge_result,payments.refund_view,payments.refund_result,
                              payments.due_charge,payments.due_refund}'::regclass[])
    LOOP
        EXECUTE format('COMMENT ON COLUMN %s.%I IS %L', v_column.name, v_column.attname,
                       CASE v_column.relkind WHEN 'v' THEN 'As in payments.movements.' ELSE 'As in schema version 3.' END);
        IF v_column.relkind = 'c' AND v_column.attnum = 1 THEN
            EXECUTE format('COMMENT ON TYPE %s IS %L', v_column.name, 'Of schema version 3, for its servers during an upgrade.');
        END IF;
    END LOOP;
END;
$do$;
