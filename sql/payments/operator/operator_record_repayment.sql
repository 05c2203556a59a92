-- Records that the buyer was repaid outside the provider, such as by bank transfer. The repayment is stored as a
-- successful refund of the order, and no provider is ever asked about it.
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
    p_dry_run   boolean DEFAULT false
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
    v_sums     record;
    v_pending  bigint;
    v_evidence payments.evidence;
    v_outcome  text;
    v_corrected text[];
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    ELSIF p_reason IS NULL OR char_length(btrim(p_reason)) NOT BETWEEN 1 AND 1000 THEN
        RAISE EXCEPTION 'p_reason must say why, in 1 to 1000 characters' USING ERRCODE = 'IK014';
    ELSIF p_reference IS NULL OR char_length(btrim(p_reference)) NOT BETWEEN 1 AND 64 THEN
        RAISE EXCEPTION 'p_reference must identify the repayment, in 1 to 64 characters' USING ERRCODE = 'IK014';
    ELSIF (p_amount > 0) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_amount must be above zero' USING ERRCODE = 'IK014';
    END IF;
    PERFORM payments.require_local(p_merchant => p_merchant);
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_order.paid_charge_id;
    SELECT count(*) AS times, bool_or(m.amount = p_amount) AS has_amount,
           array_agg(m.movement_id) FILTER (WHERE m.retry_of IS NULL) AS ids
      INTO v_reversed
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id
       AND (m.origin = 'manual' AND m.status = 'failed' AND m.trade_no = btrim(p_reference)) IS TRUE;
    v_id := 'rf_' || payments.derive_digits(
        p_parts => ARRAY[p_merchant, p_order_id, concat('manual', nullif(v_reversed.times, 0)), btrim(p_reference)]);
    SELECT * INTO v_row FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_id;
    v_sums := payments.sum_repayments(p_charge => v_charge);
    -- Find the refund that this repayment replaces. If that refund were sent later, the buyer would be repaid twice.
    -- Take a queued refund if there is one. Otherwise take the newest failed refund, because the shop may retry it.
    SELECT * INTO v_replaced
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.of_id = v_charge.movement_id
       AND (m.kind = 'refund' AND NOT m.superseded AND m.amount = p_amount
            AND (m.status = 'failed' OR m.status = 'pending' AND m.request_state = 'unsent')) IS TRUE
     ORDER BY m.status = 'failed', m.created_at DESC
     LIMIT 1;
    SELECT coalesce(sum(m.amount), 0)::bigint INTO v_pending
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.of_id = v_charge.movement_id
       AND (m.kind = 'refund' AND m.status = 'pending') IS TRUE;
    v_outcome := CASE
        WHEN v_charge.movement_id IS NULL THEN 'order_not_paid'
        WHEN v_row.origin <> 'manual' OR v_row.amount <> p_amount THEN 'reference_used'
        WHEN v_row.movement_id IS NOT NULL THEN 'exists'
        -- A late repeat of the original call must not undo its reversal.
        WHEN v_reversed.has_amount AND p_reversals IS DISTINCT FROM v_reversed.times THEN 'reference_used'
        WHEN v_sums.running THEN 'refund_in_progress'
        -- The operator has already paid the buyer, so the repayment is recorded even if the payment has a dispute or a
        -- pending refund. The dispute's case then advises contesting the dispute. If a pending refund succeeds later
        -- and the buyer has received too much, a case opens.
        WHEN p_amount <= v_charge.amount - v_sums.refunded + v_pending THEN 'recorded'
        -- The repayment exceeds the unrefunded part of the payment. Record it anyway if the database has lost commits:
        -- the operator may be re-entering a repayment that was lost, and refunds may have returned the same money in
        -- the meantime. A case then opens, because the buyer has received too much.
        WHEN p_amount <= v_charge.amount AND (payments.weigh_loss(p_charge => v_charge, p_refund => NULL)).in_flight_until IS NOT NULL THEN 'recorded'
        ELSE 'exceeds_payment' END;
    IF v_outcome <> 'recorded' OR p_dry_run THEN
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> ''; -- see guard.claim
        RETURN jsonb_build_object('outcome', v_outcome, 'refund_id', coalesce(v_row.retry_of, v_row.movement_id));
    END IF;

    IF v_replaced.status = 'pending' THEN
        PERFORM payments.withdraw_queued_refund(p_refund => v_replaced);
        v_pending := v_pending - p_amount;
    END IF;
    v_now := clock_timestamp();
    INSERT INTO payments.movements AS m (
        movement_id, kind, retry_of, attempt, order_id, of_id, merchant, idempotency_key, fence, provider, account, trade_no, direct,
        amount, currency, metadata, status, origin, created_at, updated_at)
    VALUES (
        v_id, 'refund', coalesce(v_replaced.retry_of, v_replaced.movement_id), coalesce(v_replaced.attempt + 1, 1), p_order_id,
        v_charge.movement_id, p_merchant, coalesce(v_replaced.idempotency_key, ''), coalesce(v_replaced.fence, 0), v_charge.provider, v_charge.account,
        btrim(p_reference), false, p_amount, v_charge.currency, v_replaced.metadata, 'processing', 'manual', v_now, v_now)
    RETURNING m.* INTO v_row;
    PERFORM payments.mark_eventful(p_merchant => p_merchant, p_order_id => p_order_id);
    v_evidence.result := 'succeeded';
    v_row := payments.apply_transition(p_attempt => v_row, p_evidence => v_evidence);
    PERFORM payments.write_journal(p_attempt => v_row, p_event => 'operator_record_repayment',
                                   p_detail => jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason), 'trade_no', v_row.trade_no));
    -- This record corrects the reversed ones, so their cases end. One that had replaced a refund keeps its case,
    -- because that refund is still owed.
    v_corrected := v_reversed.ids;
    UPDATE payments.cases AS c
       SET resolved_at = v_now
     WHERE c.merchant = p_merchant AND c.order_id = p_order_id AND c.kind = 'refund_failed' AND c.resolved_at IS NULL
       AND c.detail ->> 'refund_id' = ANY (v_corrected) AND c.detail ->> 'trade_no' = btrim(p_reference);
    PERFORM payments.settle_refund(p_refund => v_row, p_before => 'processing');
    RETURN jsonb_build_object('outcome', v_outcome, 'refund_id', coalesce(v_row.retry_of, v_id), 'pending', v_pending);
END;
$function$;

COMMENT ON FUNCTION payments.operator_record_repayment(text, text, text, bigint, text, text, int, boolean) IS
'For operators: records a repayment that was made outside the provider, once per order and p_reference, such as the bank''s number of the
transfer. It moves no money, and is journalled as operator_record_repayment. Only the first "outcome" changes anything:
  recorded            "refund_id" is a successful refund of the order. "pending" is the amount of the refunds that may still succeed.
  exists              it was recorded before.
  reference_used      the reference has another amount, or this very repayment was reversed.
  refund_in_progress  a refund of the order is being sent, or is in doubt.
  exceeds_payment     with the successful refunds, it would exceed the payment. If commits were lost since the payment, that is
                      recorded instead, and opens refunded_twice.
  order_not_paid      the order is unpaid, or does not exist.
A reversed reference can be used again. For the same amount, p_reversals must say how often it has been reversed.
p_dry_run only returns the outcome. Raises IK014 for arguments out of range.';
