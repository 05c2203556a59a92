-- Records that the buyer was repaid outside the provider, such as by bank transfer. The repayment is stored as a
-- successful refund of one payment, and no provider is ever asked about it. The money has left the bank, so it is
-- recorded whatever else has gone back, and an excess opens a case.
--
-- Without p_charge_id, it belongs to the one payment that is owed or was written off, or else to the order's own.
--
-- If the order has a queued or failed refund of the same amount, the repayment replaces it, and is stored as a new
-- attempt of that refund. If the shop then retries with that refund_id, it gets refund_exists. The repayment also
-- inherits the refund's idempotency key, so that a retry without a refund_id finds the repayment too.
--
-- Locks: the order, then its movements.
CREATE OR REPLACE FUNCTION payments.operator_record_repayment(
    p_merchant  text,
    p_order_id  text,
    p_reference text,
    p_amount    bigint,
    p_actor     text,
    p_reason    text,
    p_reversals int DEFAULT NULL,
    p_dry_run   boolean DEFAULT false,
    p_charge_id text DEFAULT NULL,
    p_seen      text DEFAULT NULL
)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now      timestamptz;
    v_id       text;
    v_reversed record;
    v_order    payments.orders;
    v_charge   payments.movements;
    v_replaced payments.movements;
    v_row      payments.movements;
    v_debts    text[];
    v_payments text[];
    v_account  payments.payment_account;
    v_evidence payments.evidence;
    v_outcome  text;
BEGIN
    PERFORM payments.require_operator(p_actor => p_actor, p_reason => p_reason);
    IF p_reference IS NULL OR char_length(btrim(p_reference)) NOT BETWEEN 1 AND 64 THEN
        RAISE EXCEPTION 'p_reference must identify the repayment, in 1 to 64 characters' USING ERRCODE = 'IK014';
    ELSIF (p_amount > 0) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_amount must be above zero' USING ERRCODE = 'IK014';
    END IF;
    PERFORM payments.require_local(p_merchant => p_merchant);
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT array_agg(a.charge_id) FILTER (WHERE a.promised > a.returned), array_agg(a.charge_id)
      INTO v_debts, v_payments
      FROM payments.list_payments(p_order => v_order) AS a
     WHERE a.hold IS DISTINCT FROM 'provisional';
    SELECT * INTO v_charge
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.movement_id = coalesce(p_charge_id, v_debts[1], v_payments[1]);
    SELECT count(*) AS times, bool_or(m.amount = p_amount) AS has_amount INTO v_reversed
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id
       AND (m.origin = 'manual' AND m.status = 'failed' AND m.trade_no = btrim(p_reference)) IS TRUE;
    v_id := 'rf_' || payments.derive_digits(
        p_parts => ARRAY[p_merchant, p_order_id, concat('manual', nullif(v_reversed.times, 0)), btrim(p_reference)]);
    SELECT * INTO v_row FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_id;
    -- Find the refund that this repayment replaces. If that refund were sent later, the buyer would be repaid twice.
    -- Take a queued refund if there is one. Otherwise take the newest failed refund, because the shop may retry it.
    SELECT * INTO v_replaced
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.of_id = v_charge.movement_id
       AND (m.kind = 'refund' AND NOT m.superseded AND m.amount = p_amount
            AND (m.status = 'failed' OR m.status = 'pending' AND m.request_state = 'unsent')) IS TRUE
     ORDER BY m.status = 'failed', m.created_at DESC
     LIMIT 1;
    v_account := payments.get_account(p_merchant => p_merchant, p_charge_id => v_charge.movement_id);
    v_account.underway := v_account.underway + v_account.stranded
        - CASE WHEN v_replaced.status = 'pending' THEN p_amount ELSE 0 END;

    v_outcome := CASE
        WHEN v_payments IS NULL THEN 'order_not_paid'
        WHEN p_charge_id <> ALL (v_payments) THEN 'charge_unknown'
        WHEN v_row.origin <> 'manual' OR v_row.amount <> p_amount OR v_row.of_id <> p_charge_id THEN 'reference_used'
        WHEN v_row.movement_id IS NOT NULL THEN 'exists'
        WHEN p_seen <> payments.derive_order_version(p_order => v_order) THEN 'changed'
        -- A late repeat of the original call must not undo its reversal.
        WHEN v_reversed.has_amount AND p_reversals IS DISTINCT FROM v_reversed.times THEN 'reference_used'
        WHEN p_charge_id IS NULL AND cardinality(v_debts) > 1 THEN 'charge_needed'
        WHEN p_amount > v_charge.amount AND v_charge.amount_unknown IS NOT TRUE THEN 'exceeds_payment'
        ELSE 'recorded' END;
    IF v_outcome <> 'recorded' OR p_dry_run THEN
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> ''; -- see guard.claim
        RETURN jsonb_build_object('outcome', v_outcome, 'refund_id', coalesce(v_row.retry_of, v_row.movement_id),
                                  'charge_id', coalesce(v_row.of_id, v_charge.movement_id),
                                  'pending', v_account.underway);
    END IF;

    IF v_replaced.status = 'pending' THEN
        PERFORM payments.withdraw_queued_refund(p_refund => v_replaced);
    END IF;
    -- This record corrects the reversed ones with its reference, so they promise nothing any more.
    FOR v_row IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = p_order_id
           AND (m.origin = 'manual' AND m.status = 'failed' AND m.trade_no = btrim(p_reference)) IS TRUE
    LOOP
        PERFORM payments.retract_promise(p_refund => v_row);
    END LOOP;
    v_now := clock_timestamp();
    INSERT INTO payments.movements AS m (
        movement_id, kind, retry_of, attempt, order_id, of_id, merchant, idempotency_key, fence, provider, account, trade_no, direct,
        amount, currency, metadata, status, origin, created_at, updated_at)
    VALUES (
        v_id, 'refund', coalesce(v_replaced.retry_of, v_replaced.movement_id), coalesce(v_replaced.attempt + 1, 1), p_order_id,
        v_charge.movement_id, p_merchant, coalesce(v_replaced.idempotency_key, ''), coalesce(v_replaced.fence, 0), v_charge.provider, v_charge.account,
        btrim(p_reference), false, p_amount, v_charge.currency, v_replaced.metadata, 'processing', 'manual', v_now, v_now)
    RETURNING m.* INTO v_row;
    v_evidence.result := 'succeeded';
    v_row := payments.apply_transition(p_attempt => v_row, p_evidence => v_evidence);
    PERFORM payments.write_journal(p_attempt => v_row, p_event => 'operator_record_repayment',
                                   p_detail => jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason), 'trade_no', v_row.trade_no));
    PERFORM payments.promise_return(p_refund => v_row);
    PERFORM payments.settle_refund(p_refund => v_row, p_before => 'processing');
    RETURN jsonb_build_object('outcome', v_outcome, 'refund_id', coalesce(v_row.retry_of, v_id),
                              'charge_id', v_row.of_id, 'pending', v_account.underway);
END;
$function$;

COMMENT ON FUNCTION payments.operator_record_repayment(
    text, text, text, bigint, text, text, int, boolean, text, text) IS
'For operators: records a repayment that was made outside the provider, once per order and p_reference, such as the bank''s number of the
transfer. It moves no money, and is journalled as operator_record_repayment. Only the first "outcome" changes anything:
  recorded            "refund_id" is a successful refund of "charge_id", whose refunds of "pending" may still succeed.
  exists              it was recorded before.
  reference_used      the reference has another amount or payment, or this very repayment was reversed.
  charge_needed       several payments have a debt or a write-off, so p_charge_id must name one.
  changed             the order''s version is not p_seen.
  charge_unknown      p_charge_id is no payment of this order.
  exceeds_payment     it alone is more than the payment.
  order_not_paid      the order has no payment, or does not exist.
A reversed reference can be used again. For the same amount, p_reversals must say how often it has been reversed.
p_dry_run only returns the outcome. Raises IK014 for arguments out of range.';
