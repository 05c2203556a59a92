-- Returns the current facts on which a case's advice depends. operator_refund_extra uses the same facts, so the advice
-- agrees with what the console's refund button does.
CREATE OR REPLACE FUNCTION payments.describe_case_state(p_merchant text, p_case_id bigint)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_case      payments.cases;
    v_order     payments.orders;
    v_charge    payments.movements;
    v_paid      payments.movements;
    v_failed    payments.movements;
    v_own       record;
    v_sums      record;
    v_id        text;
    v_refund_id text;
    v_since     timestamptz;
    v_resent    text[];
    v_underway  boolean;
    v_barred    boolean;
    v_retrying  boolean;
    v_manual    boolean;
    v_code      text;
    v_later     bigint;
    v_later_ids text[];
    v_extra     text;
    v_state     jsonb;
BEGIN
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = p_merchant AND c.case_id = p_case_id;
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = v_case.order_id;
    SELECT * INTO v_paid FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_order.paid_charge_id;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_case.charge_id;
    IF v_case.kind = 'refund_failed' THEN
        -- Find the failed refund. If reconciliation opened the case, the refund's ID is in the case's charge_id.
        -- Otherwise it is in the case's detail.
        v_refund_id := CASE WHEN v_charge.kind = 'refund' THEN coalesce(v_charge.retry_of, v_charge.movement_id) ELSE v_case.detail ->> 'refund_id' END;
        SELECT * INTO v_failed
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = v_case.order_id AND coalesce(m.retry_of, m.movement_id) = v_refund_id
         ORDER BY m.attempt
         LIMIT 1;
        -- Another refund counts as a replacement for the failed one only if it was sent at or after v_since, which is
        -- the failed refund's created_at.
        --
        -- Exception: if the failed refund was made in the provider's dashboard (external), its row may have been
        -- created long after the refund itself. A refund sent at any time then counts.
        v_since := CASE WHEN v_failed.origin <> 'external' THEN v_failed.created_at ELSE '-infinity' END;
        -- A retry reuses the row of an older refund and keeps its created_at, so also search the journal for refunds
        -- that were started after v_since.
        SELECT array_agg(j.detail ->> 'refund_id') INTO v_resent
          FROM payments.journal AS j
         WHERE j.merchant = p_merchant AND j.order_id = v_case.order_id AND j.event = 'refund_started' AND j.at >= v_since;
    END IF;
    IF v_charge.of_id IS NOT NULL THEN
        v_id := v_charge.of_id;
        SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_id;
    END IF;
    v_own := payments.sum_repayments(p_charge => v_paid);
    v_sums := payments.sum_repayments(p_charge => v_charge);
    -- Normally only a refund sent after the failed one counts as its replacement. But if repeating the failed refund
    -- would return more than was paid, another refund has probably replaced it, such as an older one that succeeded
    -- late. So count earlier refunds too.
    IF v_failed.status = 'failed' AND v_sums.refunded + v_failed.amount > v_charge.amount THEN
        v_since := '-infinity';
    END IF;
    v_id := payments.derive_automatic_refund_id(p_charge => v_charge);
    SELECT bool_or(m.kind = 'refund' AND m.status IN ('processing', 'pending', 'in_doubt')),
           -- v_barred is true if payonce must not refund the payment. That is so in two situations:
           --   - Some of the money has gone back, or is on its way back.
           --   - The automatic refund has failed, and its reference (v_id) cannot be used again. An automatic refund
           --     has no other reference to try.
           bool_or(m.status <> 'failed' OR m.movement_id = v_id AND (m.spent OR m.failure_kind = 'returned' OR m.origin <> 'automatic')),
           bool_or(r.id = v_refund_id AND m.status IN ('processing', 'in_doubt')), bool_and(m.origin = 'manual') FILTER (WHERE r.id = v_refund_id),
           coalesce(sum(m.amount) FILTER (WHERE r.is_later), 0)::bigint, array_agg(r.id ORDER BY m.created_at) FILTER (WHERE r.is_later),
           (array_agg(m.failure_code ORDER BY m.superseded, m.attempt DESC) FILTER (WHERE r.id = v_refund_id AND m.origin <> 'manual'))[1]
      INTO v_underway, v_barred, v_retrying, v_manual, v_later, v_later_ids, v_code
      FROM payments.movements AS m,
           LATERAL (SELECT coalesce(m.retry_of, m.movement_id), m.kind = 'refund' AND m.status <> 'failed'
                           AND (m.created_at >= v_since OR coalesce(m.retry_of, m.movement_id) = ANY (v_resent)
                                -- The failed refund may be a repayment that an operator recorded (manual). An older
                                -- refund that had not yet succeeded at that time may have repaid the buyer since. So
                                -- count it as a replacement too.
                                OR v_failed.origin = 'manual' AND (m.status <> 'succeeded' OR m.updated_at >= v_since))
                           AND coalesce(m.retry_of, m.movement_id) IS DISTINCT FROM v_refund_id) AS r (id, is_later)
     WHERE m.merchant = p_merchant AND m.order_id = v_case.order_id AND m.of_id = v_charge.movement_id;

    IF v_case.kind = ANY (payments.list_case_kinds(p_trait => 'refundable_extra')) AND v_charge.status = 'succeeded'
        AND v_charge.movement_id IS DISTINCT FROM v_order.paid_charge_id
    THEN
        v_extra := CASE
            WHEN v_underway THEN 'underway'
            -- The provider has reported a refund that payonce has no record of.
            WHEN v_case.detail ->> 'cause' = 'refunded' THEN 'at_provider'
            -- The operator must refund at the provider if payonce cannot do so safely. As in handle_excess_payment,
            -- that includes a charge that has no reference, or lacks the mark that proves it is ours. A charge from an
            -- early version (legacy) is unsafe because it may already have an automatic refund under another
            -- reference.
            WHEN v_barred OR v_sums.refundable < v_charge.amount OR v_charge.number IS NULL OR v_charge.unmarked OR v_charge.origin = 'legacy'
                OR starts_with(v_charge.account, '(copy of ') THEN 'at_provider'
            ELSE 'refundable' END;
        -- Only Go knows which failures are final, so it gets the code and revises the action.
        SELECT CASE WHEN m.status = 'failed' THEN m.failure_code END INTO v_code
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = v_case.order_id AND m.of_id = v_charge.movement_id
           AND (m.kind = 'refund') IS TRUE
         ORDER BY m.updated_at DESC
         LIMIT 1;
    END IF;
    v_state := jsonb_build_object(
        'order_amount', v_order.amount, 'returned', least(v_own.refunded + v_own.disputed, v_order.amount), 'extra', v_extra,
        'retrying', v_retrying IS TRUE, 'underway', v_underway IS TRUE, 'submitted', v_charge.submitted IS TRUE, 'manual', v_manual IS TRUE,
        -- A refund's row can still say succeeded although the provider's statement shows that it failed. Subtract such
        -- a refund, because the buyer did not get the money.
        'refunded', v_sums.refunded - CASE WHEN v_failed.status = 'succeeded' THEN v_failed.amount::bigint ELSE 0 END,
        'disputed', v_sums.disputed, 'lost', v_sums.lost, 'later', v_later + v_sums.unrecorded, 'later_refunds', v_later_ids, 'failure_code', v_code);
    IF v_case.kind IN ('order_held', 'refusal_blocked') THEN
        PERFORM 1 FROM payments.cases AS c
          WHERE c.merchant = p_merchant AND c.order_id = v_case.order_id AND (c.kind = 'refunded_at_provider') IS TRUE;
        v_state := v_state || jsonb_build_object('unknown_remainder', FOUND);
    END IF;
    IF v_case.kind = 'order_held' THEN
        SELECT v_state || jsonb_build_object('earlier', jsonb_agg(
                   jsonb_build_object('kind', c.kind, 'resolved_by', c.resolved_by, 'reason', c.reason)
                   ORDER BY c.resolved_at, c.case_id))
          INTO v_state
          FROM payments.cases AS c
         WHERE c.merchant = p_merchant AND c.order_id = v_case.order_id AND (c.resolved_at IS NOT NULL) IS TRUE;
    END IF;
    RETURN v_state || jsonb_build_object('action', payments.decide_case_action(p_kind => v_case.kind, p_state => v_state));
END;
$function$;

COMMENT ON FUNCTION payments.describe_case_state(text, bigint) IS
'Internal: "returned" is how much of the order''s own payment is refunded, being refunded or disputed, of "order_amount". "refunded",
"disputed" and "lost" are as in sum_repayments for the payment that the case is about. "underway": a refund of it is not final.
"submitted": it awaits its money. "extra" is null unless the order did not take that payment. Then it is refundable, underway (its refund),
or at_provider if payonce cannot refund it safely. "retrying" is true while a retry of the case''s failed refund has no result. "later" is
the amount of the "later_refunds", which may have replaced that refund. "manual": only an operator''s record, now reversed,
says that it was owed. "failure_code" is that of its latest attempt at the provider, or of an extra payment''s latest
refund. "action" is the result of decide_case_action.
"earlier" lists the resolved cases of a held order. "unknown_remainder": the provider has reported a refund of a held or
refused order without its amount.';
