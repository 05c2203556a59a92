-- Each payment has one account, which stores the decision to return money. This migration reads the refunds, disputes
-- and cases, and visits only the orders that have one. payonce migrate settles those that need it afterwards.
LOCK TABLE payments.orders, payments.movements, payments.cases, payments.refusals IN ACCESS EXCLUSIVE MODE;
SET LOCAL statement_timeout = 0;
SET LOCAL jit = off;
SET LOCAL enable_seqscan = off;
ALTER TABLE payments.movements ADD COLUMN destination text, ADD COLUMN promised bigint;
ALTER TABLE payments.cases ADD COLUMN written_off bigint;
ALTER TYPE payments.evidence DROP ATTRIBUTE final, ADD ATTRIBUTE rejection text, ADD ATTRIBUTE to_merchant boolean;
DROP INDEX IF EXISTS payments.movements_automatic_due;

-- An earlier server does not report what a rejection means or where a refund went, so it would store wrong debts. If
-- one still runs, these names make every call fail that claims an attempt or stores a result. It retries such an error.
-- apply_webhook comes back with another name for p_ttl.
ALTER TYPE payments.movement_result RENAME ATTRIBUTE charge TO payment;
ALTER TYPE payments.task RENAME ATTRIBUTE charge TO payment;
DROP FUNCTION IF EXISTS payments.apply_webhook(text, text, jsonb, text, interval, boolean, text);

COMMENT ON COLUMN payments.movements.destination IS
'Null: the refund goes to the buyer. waiting: the provider cannot deliver it. merchant: it went to the merchant.';
COMMENT ON COLUMN payments.movements.promised IS 'What this refund added to payments.returns.promised, if known.';
COMMENT ON COLUMN payments.cases.written_off IS
'The debt or held amount that resolving this case wrote off. It counts as returned.';
COMMENT ON COLUMN payments.evidence.rejection IS
'What the rejection of a refund means. final: no retry can overcome it. refunded: the whole payment is refunded.
unexplained: money has gone back in a way that payonce may not know, and refunded_total may say how much.';
COMMENT ON COLUMN payments.evidence.to_merchant IS 'The refund goes to the merchant''s own account.';
COMMENT ON COLUMN payments.orders.withheld IS
'The order is paid, and settle_payments last found it not deliverable. It only serves to send order_deliverable.';
COMMENT ON COLUMN payments.order_state.undeliverable_reason IS 'Why it may not, from describe_payment; otherwise null.';

CREATE TABLE payments.returns (
    order_id     text COLLATE "C" NOT NULL,
    merchant     text COLLATE "C" NOT NULL,
    charge_id    text COLLATE "C" NOT NULL,
    provider     text NOT NULL,
    ordered_at   timestamptz NOT NULL,
    promised     bigint NOT NULL DEFAULT 0,
    unpromised   text[],
    hold         text,
    released     boolean NOT NULL DEFAULT false,
    refusal      text,
    refund_id    text COLLATE "C",
    tries        int NOT NULL DEFAULT 0,
    paused_until timestamptz,
    due_at       timestamptz,
    owed         bigint NOT NULL DEFAULT 0,
    excess       bigint DEFAULT 0,
    case_id      bigint,
    PRIMARY KEY (order_id, merchant, charge_id)
);
CREATE INDEX returns_due ON payments.returns (due_at) WHERE due_at IS NOT NULL;
CREATE INDEX returns_owed ON payments.returns (ordered_at, charge_id) WHERE owed > 0;
COMMENT ON TABLE payments.returns IS
'The stored part of a payment''s account (describe_payment). A payment of which nothing goes back has no row.';
COMMENT ON COLUMN payments.returns.order_id IS 'The order.';
COMMENT ON COLUMN payments.returns.merchant IS 'Its merchant.';
COMMENT ON COLUMN payments.returns.charge_id IS 'The payment: the order''s own, or an extra one.';
COMMENT ON COLUMN payments.returns.provider IS 'Its provider.';
COMMENT ON COLUMN payments.returns.ordered_at IS 'When the order was created, for the list of debts.';
COMMENT ON COLUMN payments.returns.promised IS
'What the shop has decided to return. All of an extra payment or a refused order is promised, whatever this says.';
COMMENT ON COLUMN payments.returns.unpromised IS
'The IDs of refunds that were rejected before this row existed. Each is promised when it is first retried.';
COMMENT ON COLUMN payments.returns.hold IS
'Why a person must look first. refunded_at_provider, unconfirmed: an unknown amount has gone back. unverified_payment:
it may be another system''s, or its refund may be lost. refund_failed: staff may have repaid it without a record.';
COMMENT ON COLUMN payments.returns.released IS
'The order was let through for delivery, although its promise or a lost dispute leaves little or nothing.';
COMMENT ON COLUMN payments.returns.refusal IS
'Null unless the order is refused. automatic: the reconciler refunds it. Otherwise staff do, because a refund has failed
or for a cause of decide_refusal.';
COMMENT ON COLUMN payments.returns.refund_id IS 'The refund of the reconciler''s latest try; null before the first.';
COMMENT ON COLUMN payments.returns.tries IS 'How often the reconciler has set out to request the refund.';
COMMENT ON COLUMN payments.returns.paused_until IS
'The earliest time for the reconciler''s next try. Without a refusal, the end of a client''s time to retry.';
COMMENT ON COLUMN payments.returns.due_at IS 'When the reconciler looks at it next; null if there is nothing to do.';
COMMENT ON COLUMN payments.returns.owed IS 'As in payments.payment_account, when settle_payments last ran.';
COMMENT ON COLUMN payments.returns.excess IS 'Likewise. Null: payonce migrate has yet to settle this account.';
COMMENT ON COLUMN payments.returns.case_id IS 'The latest case about its debt or hold.';

CREATE TYPE payments.payment_account AS (
    charge_id text, provider text, paid bigint, refunded bigint, unrecorded bigint, underway bigint, running bigint,
    awaited bigint, external bigint, stranded bigint, at_provider bigint, lost bigint, contested bigint,
    exchange bigint, written_off bigint, promised bigint, returned bigint, remainder bigint, refundable bigint,
    owed bigint, excess bigint, hold text, case_id bigint, has_case boolean, needs_case boolean, case_kind text,
    unsent bigint, at_stake bigint, is_due boolean, reason text, can_deliver boolean, status text
);
COMMENT ON TYPE payments.payment_account IS 'The account of a succeeded charge, as describe_payment derives it.';
COMMENT ON COLUMN payments.payment_account.charge_id IS 'The payment.';
COMMENT ON COLUMN payments.payment_account.provider IS 'Its provider.';
COMMENT ON COLUMN payments.payment_account.paid IS 'Its amount.';
COMMENT ON COLUMN payments.payment_account.refunded IS 'The refunds and repayments that have reached the buyer.';
COMMENT ON COLUMN payments.payment_account.unrecorded IS 'The part of refunded that only a statement shows.';
COMMENT ON COLUMN payments.payment_account.underway IS 'The refunds to the buyer that have no final result.';
COMMENT ON COLUMN payments.payment_account.running IS 'The part of underway that no provider has accepted yet.';
COMMENT ON COLUMN payments.payment_account.awaited IS 'The part of running that payonce keeps sending by itself.';
COMMENT ON COLUMN payments.payment_account.external IS 'The part of underway that was started outside payonce.';
COMMENT ON COLUMN payments.payment_account.stranded IS 'The refunds that wait at the provider for another destination.';
COMMENT ON COLUMN payments.payment_account.at_provider IS 'The refunds that the provider has made or may make.';
COMMENT ON COLUMN payments.payment_account.lost IS 'The lost disputes.';
COMMENT ON COLUMN payments.payment_account.contested IS 'The open disputes.';
COMMENT ON COLUMN payments.payment_account.exchange IS
'What single disputes took beyond the payment. That counts as a change of an exchange rate, and not as an excess.';
COMMENT ON COLUMN payments.payment_account.written_off IS 'The sum of payments.cases.written_off.';
COMMENT ON COLUMN payments.payment_account.promised IS 'What the shop has decided to return, at most paid.';
COMMENT ON COLUMN payments.payment_account.returned IS
'refunded and lost. For an order''s own payment, also what its extra payments have lost beyond their amounts.';
COMMENT ON COLUMN payments.payment_account.remainder IS 'What has neither gone back nor left for the buyer.';
COMMENT ON COLUMN payments.payment_account.refundable IS 'What a new refund may take.';
COMMENT ON COLUMN payments.payment_account.unsent IS
'What is promised and has not left for the buyer, even under a hold. It is negative if more has left.';
COMMENT ON COLUMN payments.payment_account.owed IS 'The debt to the buyer.';
COMMENT ON COLUMN payments.payment_account.excess IS 'What has gone back beyond the promise or the payment.';
COMMENT ON COLUMN payments.payment_account.hold IS
'As in payments.returns, or returned if a lost dispute has left less than a tenth.';
COMMENT ON COLUMN payments.payment_account.case_id IS 'As in payments.returns.';
COMMENT ON COLUMN payments.payment_account.has_case IS 'That case is open.';
COMMENT ON COLUMN payments.payment_account.needs_case IS 'A person must act on the debt or hold.';
COMMENT ON COLUMN payments.payment_account.case_kind IS 'The kind of that case; null if an open one is to be resolved.';
COMMENT ON COLUMN payments.payment_account.at_stake IS
'What resolving that case writes off: the debt, including what a retry or a dispute may yet return, or the held rest.';
COMMENT ON COLUMN payments.payment_account.is_due IS 'The debt waits for a retry, by the reconciler or by a client.';
COMMENT ON COLUMN payments.payment_account.reason IS 'Why this payment does not make its order deliverable, or null.';
COMMENT ON COLUMN payments.payment_account.can_deliver IS 'Staff can withdraw its debt or end its hold.';
COMMENT ON COLUMN payments.payment_account.status IS 'Its payment_status.';

-- In a database that is distributed already, the table joins its merchants' orders.
DO $do$
BEGIN
    IF pg_catalog.to_regclass('pg_catalog.pg_dist_partition') IS NULL THEN
        RETURN;
    END IF;
    IF EXISTS (SELECT FROM pg_catalog.pg_dist_partition WHERE logicalrelid = 'payments.orders'::regclass) THEN
        PERFORM pg_catalog.create_distributed_table('payments.returns', 'merchant', colocate_with => 'payments.orders');
    END IF;
END;
$do$;

-- Most payments have promised what their refunds that have not failed add up to.
INSERT INTO payments.returns (order_id, merchant, charge_id, provider, ordered_at, promised)
SELECT m.order_id, m.merchant, m.of_id, min(m.provider), min(o.created_at),
       least(coalesce(sum(m.amount) FILTER (WHERE m.kind = 'refund' AND m.status <> 'failed'), 0), min(o.amount))
  FROM payments.movements AS m
  JOIN LATERAL (SELECT * FROM payments.orders AS k
                 WHERE k.merchant = m.merchant AND k.order_id = m.order_id OFFSET 0) AS o ON true
 WHERE m.kind <> 'charge'
 GROUP BY m.merchant, m.order_id, m.of_id;
INSERT INTO payments.returns AS r (
    order_id, merchant, charge_id, provider, ordered_at, refusal, refund_id, tries, paused_until, due_at)
SELECT f.order_id, f.merchant, o.paid_charge_id, f.provider, o.created_at, 'automatic', f.refund_id, f.tries,
       f.paused_until, f.due_at
  FROM payments.refusals AS f
  JOIN LATERAL (SELECT * FROM payments.orders AS k
                 WHERE k.merchant = f.merchant AND k.order_id = f.order_id OFFSET 0) AS o ON true
 WHERE o.paid_charge_id IS NOT NULL
ON CONFLICT (order_id, merchant, charge_id) DO UPDATE
   SET refusal = excluded.refusal, refund_id = excluded.refund_id, tries = excluded.tries,
       paused_until = excluded.paused_until, due_at = excluded.due_at;

-- Staff were told to resolve a case after a bank transfer, so what they have closed is written off. If the provider has
-- confirmed a statement's failure since, that refund has another case, which decides below.
UPDATE payments.cases AS c
   SET written_off = (c.detail ->> 'amount')::bigint
 WHERE c.kind = 'refund_failed' AND c.resolved_by IS NOT NULL AND c.detail ? 'day'
   AND (c.detail ->> 'amount')::bigint > 0
   AND EXISTS (SELECT FROM payments.movements AS m
                WHERE m.merchant = c.merchant AND m.movement_id = c.charge_id AND m.status = 'succeeded' OFFSET 0);

-- The other payments belong to an order with a refusal, a dispute, a refund that failed or has no result, or a case
-- that did not close by itself. An origin is compared as text, because this transaction may have added its value.
DO $do$
DECLARE
    c_debts  CONSTANT text[] := '{second_payment,paid_after_close,refund_failed,refund_undelivered,refusal_blocked}';
    c_kinds  CONSTANT text[] := c_debts || '{order_held,refunded_at_provider,unverified_payment,payment_reversed,
                                             unknown_refund,disputed,refunded_twice,amount_mismatch}'::text[];
    c_now    CONSTANT timestamptz := clock_timestamp();
    v_visit  record;
    v_order  payments.orders;
    v_charge payments.movements;
    v_moves  payments.movements[];
    v_cases  payments.cases[];
    v_case   payments.cases;
    v_other  payments.cases;
    v_keys   text[];
    v_failed record;
    v_sums   record;
    v_row    payments.returns;
    v_closed bigint;
    v_since  bigint;
    v_used   bigint;
    v_left   bigint;
    v_stops  boolean;
BEGIN
    FOR v_visit IN
        SELECT m.merchant, m.order_id FROM payments.movements AS m
         WHERE m.kind <> 'charge' AND (m.kind = 'dispute' OR m.status NOT IN ('pending', 'succeeded'))
        UNION
        SELECT c.merchant, c.order_id FROM payments.cases AS c
         WHERE c.kind = ANY (c_kinds) AND (c.resolved_at IS NULL OR c.resolved_by IS NOT NULL)
        UNION
        SELECT f.merchant, f.order_id FROM payments.refusals AS f WHERE f.owed IS NOT FALSE OR f.due_at IS NOT NULL
    LOOP
        SELECT * INTO v_order
          FROM payments.orders AS o WHERE o.merchant = v_visit.merchant AND o.order_id = v_visit.order_id;
        SELECT array_agg(m ORDER BY m.created_at) INTO v_moves
          FROM payments.movements AS m WHERE m.merchant = v_visit.merchant AND m.order_id = v_visit.order_id;
        FOR v_charge IN SELECT * FROM unnest(v_moves) AS m WHERE m.kind = 'charge' AND m.status = 'succeeded' LOOP
            SELECT array_agg(c) INTO v_cases
              FROM payments.cases AS c
             WHERE c.merchant = v_charge.merchant AND c.order_id = v_charge.order_id
               AND (c.kind = ANY (c_kinds) AND CASE
                   WHEN c.kind = 'unknown_refund' THEN (c.resolved_at IS NULL OR c.resolved_by IS NOT NULL)
                       AND (c.detail ->> 'trade_no' = v_charge.trade_no OR c.detail ->> 'number' = v_charge.number)
                   ELSE c.charge_id = v_charge.movement_id END) IS TRUE;
            -- A statement's refund may have got a movement since, and an undelivered refund may not be pending here.
            SELECT array_agg(c) INTO v_cases
              FROM unnest(v_cases) AS c
             WHERE CASE c.kind
                 WHEN 'unknown_refund' THEN NOT EXISTS (
                     SELECT FROM unnest(v_moves) AS m
                      WHERE m.of_id = v_charge.movement_id AND m.kind = 'refund' AND m.status <> 'failed'
                        AND m.origin::text <> 'manual'
                        AND (m.movement_id = c.charge_id OR c.detail ->> 'refund_no' IN (m.number, m.trade_no)
                             OR m.origin::text = 'external' AND m.amount >= abs((c.detail ->> 'amount')::bigint)
                                AND m.created_at > c.opened_at))
                 WHEN 'refund_undelivered' THEN EXISTS (
                     SELECT FROM unnest(v_moves) AS m WHERE m.movement_id = c.event_key AND m.status = 'pending')
                 ELSE true END;
            SELECT * INTO v_row
              FROM payments.returns AS r
             WHERE r.merchant = v_charge.merchant AND r.order_id = v_charge.order_id
               AND r.charge_id = v_charge.movement_id;
            -- Two legacy rows can describe one payment. The second has neither a case nor a refund.
            CONTINUE WHEN NOT FOUND AND v_cases IS NULL
                AND v_charge.movement_id IS DISTINCT FROM v_order.paid_charge_id;
            SELECT coalesce(sum(m.amount) FILTER (WHERE m.kind = 'refund' AND m.status <> 'failed'), 0) AS live,
                   coalesce(sum(m.amount) FILTER (WHERE m.kind = 'dispute' AND m.status = 'succeeded'), 0) AS lost,
                   coalesce(sum(m.amount) FILTER (WHERE m.origin::text = 'automatic'
                                                    AND m.status IN ('processing', 'in_doubt')), 0) AS awaited,
                   (SELECT greatest(-sum((c.detail ->> 'amount')::bigint), 0) FROM unnest(v_cases) AS c
                     WHERE c.kind = 'unknown_refund') AS unrecorded
              INTO v_sums
              FROM unnest(v_moves) AS m WHERE m.of_id = v_charge.movement_id;
            v_left := greatest(v_charge.amount - v_sums.live - v_sums.lost - v_sums.unrecorded, 0);
            v_row.promised := v_sums.live + v_sums.unrecorded;
            v_row.owed := 0;
            v_row.released := false;
            v_closed := 0;
            v_used := 0;

            -- The newest open case is the account's. An undelivered refund goes first, because its command needs it.
            SELECT * INTO v_case
              FROM unnest(v_cases) AS c
             WHERE NOT c.detail ? 'day' AND (c.resolved_at IS NULL OR c.resolved_by IS NOT NULL)
               AND CASE WHEN v_charge.movement_id = v_order.paid_charge_id
                        THEN c.kind IN ('refund_failed', 'refund_undelivered', 'refusal_blocked', 'order_held')
                             AND c.detail ? 'amount'
                        ELSE c.kind = ANY (c_debts) OR c.kind = 'unverified_payment' END
             ORDER BY c.resolved_at DESC NULLS FIRST, c.kind = 'refund_undelivered' DESC, c.case_id DESC
             LIMIT 1;
            -- Staff were told to take an undelivered refund back, and not to record their transfer to the buyer.
            FOR v_other IN SELECT * FROM unnest(v_cases) AS c WHERE c.kind = 'refund_undelivered' LOOP
                UPDATE payments.movements AS m
                   SET destination = 'waiting'
                 WHERE m.merchant = v_charge.merchant AND m.movement_id = v_other.event_key;
                UPDATE payments.cases AS c
                   SET written_off = (c.detail ->> 'amount')::bigint
                 WHERE c.merchant = v_charge.merchant AND c.case_id = v_other.case_id AND c.resolved_by IS NOT NULL;
            END LOOP;

            IF v_charge.movement_id IS DISTINCT FROM v_order.paid_charge_id THEN
                v_row.promised := v_charge.amount;
                v_row.hold := CASE WHEN v_case.kind = 'unverified_payment' THEN v_case.kind
                                   WHEN v_case.detail ->> 'cause' = 'refunded' THEN 'refunded_at_provider' END;
                v_row.owed := v_sums.awaited + CASE WHEN v_case.resolved_at IS NULL THEN v_left ELSE 0 END;
                v_closed := CASE WHEN v_case.resolved_at IS NOT NULL THEN v_left ELSE 0 END;
            ELSE
                -- A refund that failed or has no result is promised, less what has gone back outside payonce since.
                -- A rejection without a case is no debt, because its order may have been shipped. Neither is a failure
                -- after which staff have chosen to deliver.
                FOR v_failed IN
                    SELECT m.amount, m.status, m.origin::text = 'manual' AND m.retry_of IS NULL AS is_record, f.id,
                           (SELECT min(CASE WHEN a.origin::text = 'manual' THEN a.updated_at ELSE a.created_at END)
                              FROM unnest(v_moves) AS a WHERE coalesce(a.retry_of, a.movement_id) = f.id) AS began_at,
                           c.case_id, c.resolved_at, c.resolved_by, c.detail ->> 'repaid_by' AS repaid_by
                      FROM unnest(v_moves) AS m
                     CROSS JOIN LATERAL (SELECT coalesce(m.retry_of, m.movement_id)::text) AS f (id)
                      LEFT JOIN LATERAL (SELECT * FROM unnest(v_cases) AS k
                                          WHERE k.kind = 'refund_failed' AND k.detail ->> 'refund_id' = f.id
                                          ORDER BY k.case_id DESC LIMIT 1) AS c ON true
                     WHERE m.of_id = v_charge.movement_id AND m.kind = 'refund' AND NOT m.superseded
                       AND m.status NOT IN ('pending', 'succeeded')
                     ORDER BY m.created_at DESC
                LOOP
                    IF v_failed.status = 'failed' AND (v_failed.case_id IS NULL
                        OR v_failed.resolved_by IS NULL AND v_failed.resolved_at IS NOT NULL
                           AND v_failed.repaid_by IS DISTINCT FROM 'dispute'
                        OR EXISTS (SELECT FROM unnest(v_cases) AS c
                                    WHERE c.detail @> '{"ended": "delivered", "cause": "refund_failed"}'
                                      AND c.resolved_at > v_failed.resolved_at))
                    THEN
                        v_row.unpromised := v_row.unpromised || v_failed.id;
                        CONTINUE;
                    END IF;
                    -- Staff were told to close the case of a reversed record that was a mistake, and that of a refund
                    -- which another refund had replaced.
                    CONTINUE WHEN v_failed.is_record AND v_failed.resolved_by IS NOT NULL;
                    SELECT least(greatest(coalesce(sum(s.amount), 0) - v_used, 0), v_failed.amount) INTO v_since
                      FROM (SELECT m.amount::bigint FROM unnest(v_moves) AS m
                             WHERE m.of_id = v_charge.movement_id AND m.kind = 'refund' AND m.status <> 'failed'
                               AND m.retry_of IS NULL AND m.created_at > v_failed.began_at
                               AND (m.origin::text IN ('external', 'manual') OR m.created_at < v_failed.resolved_at
                                    AND v_failed.resolved_by IS NOT NULL)
                            UNION ALL
                            SELECT -(c.detail ->> 'amount')::bigint FROM unnest(v_cases) AS c
                             WHERE c.kind = 'unknown_refund' AND c.opened_at > v_failed.began_at) AS s (amount);
                    v_used := v_used + v_since;
                    v_row.promised := v_row.promised - v_since;
                    CONTINUE WHEN v_failed.status <> 'failed';
                    v_row.promised := v_row.promised + v_failed.amount;
                    IF v_failed.resolved_by IS NULL THEN
                        v_row.owed := v_row.owed + v_failed.amount - v_since;
                    ELSE
                        v_since := least(v_failed.amount - v_since, v_left);
                        v_left := v_left - v_since;
                        UPDATE payments.cases AS c
                           SET written_off = nullif(v_since, 0)
                         WHERE c.merchant = v_charge.merchant AND c.case_id = v_failed.case_id;
                    END IF;
                END LOOP;

                -- A failed refund held its order if it was to complete the return of the whole payment. Where its case
                -- does not record that, it is estimated from the rows' times.
                SELECT bool_or(coalesce(c.stops_delivery,
                           v_charge.amount - v_sums.unrecorded <= (c.detail ->> 'amount')::bigint + (
                               SELECT coalesce(sum(m.amount), 0) FROM unnest(v_moves) AS m
                                WHERE m.of_id = v_charge.movement_id AND m.created_at <= c.opened_at
                                  AND coalesce(m.retry_of, m.movement_id) <> c.detail ->> 'refund_id'
                                  AND (m.status <> 'failed' OR m.updated_at > c.opened_at)))) IS TRUE
                  INTO v_stops
                  FROM unnest(v_cases) AS c WHERE c.kind = 'refund_failed';
                v_row.released := NOT v_stops AND v_row.promised >= v_charge.amount
                    AND v_sums.live + v_sums.unrecorded + v_sums.lost < v_charge.amount
                    OR EXISTS (SELECT FROM unnest(v_cases) AS c
                                WHERE c.detail ->> 'ended' = 'delivered'
                                  AND (c.detail ->> 'amount')::bigint * 10 < v_charge.amount);
                PERFORM 1 FROM payments.outbox AS e
                  WHERE e.merchant = v_charge.merchant AND e.order_id = v_charge.order_id
                    AND e.kind = 'order_confirmation';
                IF NOT FOUND AND NOT v_stops AND v_sums.live < v_charge.amount THEN
                    SELECT min(c.case_id) INTO v_row.case_id
                      FROM unnest(v_cases) AS c WHERE c.kind = 'refunded_at_provider' AND c.resolved_at IS NULL;
                    v_row.hold := CASE WHEN v_row.case_id IS NOT NULL THEN 'refunded_at_provider'
                                       WHEN v_order.refused_at IS NULL THEN 'unconfirmed' END;
                END IF;

                IF v_order.refused_at IS NOT NULL THEN
                    v_row.owed := v_left;
                    IF v_case.kind = 'refusal_blocked' THEN
                        v_row.refusal := coalesce(v_case.detail ->> 'cause', 'not_started');
                    ELSIF v_case.kind IN ('refund_failed', 'refund_undelivered') AND v_case.resolved_at IS NULL THEN
                        v_row.refusal := 'failed';
                    ELSIF EXISTS (SELECT FROM unnest(v_cases) AS c WHERE c.kind = 'refusal_blocked'
                                     OR c.kind = 'refund_failed' AND c.detail ->> 'refund_id' = v_row.refund_id) THEN
                        v_row.refusal := 'remainder';
                    ELSIF v_case.kind = 'refund_failed' THEN
                        v_row.refusal := 'resolved_case';
                    END IF;
                    IF v_case.resolved_at IS NOT NULL AND v_row.refusal NOT IN ('automatic', 'resolved_case')
                        AND v_case.kind IN ('refusal_blocked', 'refund_failed') AND NOT v_case.detail ? 'manual'
                    THEN
                        v_closed := v_left;
                    END IF;
                    v_row.due_at := CASE WHEN v_row.refusal = 'automatic' THEN v_row.due_at END;
                ELSE
                    IF v_stops THEN
                        v_row.promised := v_charge.amount;
                        v_row.owed := v_left;
                        IF (v_case.kind <> 'order_held' AND v_case.resolved_at IS NULL) IS NOT TRUE
                            AND v_sums.live < v_charge.amount
                        THEN
                            v_row.hold := 'refund_failed';
                        END IF;
                    END IF;
                    IF v_case.kind = 'order_held' AND v_case.resolved_at IS NOT NULL AND NOT v_case.detail ? 'ended'
                    THEN
                        v_closed := least(v_left, (v_case.detail ->> 'amount')::bigint);
                    END IF;
                END IF;
            END IF;

            -- The money is gone if the provider has rejected a refund as already made, or if the only payment had
            -- the wrong amount and has gone back.
            IF v_row.hold IS NULL AND v_left > v_closed AND (
                EXISTS (SELECT FROM unnest(v_moves) AS m
                         WHERE m.of_id = v_charge.movement_id AND m.status = 'failed' AND NOT m.superseded
                           AND (m.provider, m.failure_code) IN (('alipay', 'ACQ.TRADE_HAS_CLOSE'), ('2c2p', '49'),
                                                                ('stripe', 'charge_already_refunded')))
                OR EXISTS (SELECT FROM unnest(v_cases) AS c
                            WHERE c.kind = 'amount_mismatch' AND c.detail ->> 'trade_no' = v_charge.trade_no
                              AND (c.detail ->> 'amount')::bigint <= v_sums.live + v_sums.lost))
            THEN
                v_row.hold := 'refunded_at_provider';
            END IF;

            v_row.case_id := coalesce(v_row.case_id, v_case.case_id);
            UPDATE payments.cases AS c
               SET written_off = coalesce(c.written_off, 0) + v_closed
             WHERE c.merchant = v_charge.merchant AND c.case_id = v_case.case_id AND v_closed > 0;
            -- One case now stands for all the failed refunds of a payment.
            v_keys := ARRAY(SELECT c.event_key FROM unnest(v_cases) AS c);
            UPDATE payments.cases AS c
               SET resolved_at = c_now, reason = 'continued in case ' || v_row.case_id
             WHERE c.merchant = v_charge.merchant AND c.order_id = v_charge.order_id AND c.case_id <> v_row.case_id
               AND (c.charge_id = v_charge.movement_id AND c.resolved_at IS NULL AND c.detail ? 'amount'
                    AND c.event_key = ANY (v_keys)
                    AND NOT c.detail ? 'day' AND (c.kind = ANY (c_debts) OR c.kind = 'order_held')) IS TRUE;
            INSERT INTO payments.returns AS r (
                order_id, merchant, charge_id, provider, ordered_at, promised, unpromised, hold, released, owed, excess,
                case_id)
            VALUES (v_charge.order_id, v_charge.merchant, v_charge.movement_id, v_charge.provider, v_order.created_at,
                    least(v_row.promised, v_charge.amount), v_row.unpromised, v_row.hold, v_row.released,
                    CASE WHEN v_row.hold IS NULL AND v_closed = 0 THEN v_row.owed ELSE 0 END, NULL, v_row.case_id)
            ON CONFLICT (order_id, merchant, charge_id) DO UPDATE
               SET promised = excluded.promised, unpromised = excluded.unpromised, hold = excluded.hold,
                   released = excluded.released, owed = excluded.owed, excess = NULL, case_id = excluded.case_id,
                   refusal = v_row.refusal, due_at = v_row.due_at;
        END LOOP;
    END LOOP;
END;
$do$;

SET LOCAL enable_seqscan TO DEFAULT;
ALTER TABLE payments.cases DROP COLUMN stops_delivery;
DROP TABLE payments.refusals CASCADE;
