-- Applies one report of a provider to one attempt, with everything that follows for its order.
--
-- Locks: the attempt, stock. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.apply_evidence(
    p_merchant    text,
    p_movement_id text,
    p_evidence    payments.evidence,
    p_fence       bigint DEFAULT NULL,
    p_auto_refund boolean DEFAULT false
)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_rechecks CONSTANT int := 3;
    v_old      payments.movements;
    v_row      payments.movements;
    v_evidence payments.evidence;
    v_holder   boolean;
    v_moved    boolean;
    v_trade_no text;
BEGIN
    SELECT * INTO STRICT v_old FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id FOR NO KEY UPDATE;
    v_holder := v_old.status = 'processing' AND v_old.fence = p_fence IS TRUE;
    IF v_holder AND p_evidence.in_flight IS NOT TRUE THEN
        v_old.sent_at := coalesce(v_old.earlier_sent_at, '-infinity');
    END IF;
    v_evidence := payments.weigh_evidence(p_attempt => v_old, p_evidence => p_evidence);
    IF NOT v_holder AND v_old.status IN ('processing', 'in_doubt') AND v_evidence.result IN ('unknown', 'not_applied') THEN
        -- Only the holder knows whether it is about to send.
        RETURN v_old;
    ELSIF v_evidence.source = 'webhook' AND v_evidence.result = 'closed' AND v_old.status = 'processing' AND v_old.direct
        AND v_old.earlier_sent_at IS NOT NULL
    THEN
        -- The holder may have canceled the debit to end its doubt, which is no decline. Its result, or a query, decides.
        RETURN v_old;
    END IF;

    v_row := payments.apply_transition(p_attempt => v_old, p_evidence => v_evidence);
    v_moved := (v_row.status, v_row.failure_kind) IS DISTINCT FROM (v_old.status, v_old.failure_kind);
    v_trade_no := CASE WHEN v_row.kind = 'charge' THEN v_evidence.trade_no ELSE v_evidence.refund_trade_no END;
    IF v_moved THEN
        v_row.sent_at := CASE WHEN v_row.status IN ('pending', 'succeeded') OR v_evidence.conclusive THEN '-infinity' ELSE v_old.sent_at END;
        v_row.rechecks := CASE
            -- Only the end of the in-flight window proves this failure: watch for a late success.
            WHEN v_row.status = 'failed' AND isfinite(v_row.sent_at) AND v_evidence.in_flight_window > interval '0' THEN c_rechecks
            -- The buyer may still pay the page of a lost attempt.
            WHEN v_row.status = 'failed' AND v_evidence.in_use THEN c_rechecks
            -- A debit that took this long may have a cancel in flight, which would reverse it.
            WHEN v_row.status = 'succeeded' AND v_old.direct AND v_row.kind = 'charge'
                AND (v_old.status = 'failed' OR payments.blocks_order(p_charge => v_old))
                AND v_old.created_at < clock_timestamp() - interval '1 minute' THEN c_rechecks
            ELSE 0 END;
        v_row.unmarked := v_row.kind = 'charge' AND v_row.status = 'succeeded' AND v_row.number = v_row.order_id IS TRUE;
        v_row.debiting := false;
    END IF;
    IF v_row.status = v_evidence.result OR v_moved AND v_evidence.result NOT IN ('unknown', 'not_applied') THEN
        v_row.trade_no := CASE WHEN v_moved THEN coalesce(v_trade_no, v_row.trade_no) ELSE coalesce(v_row.trade_no, v_trade_no) END;
        v_row.next_action := coalesce(nullif(v_row.next_action, '{}'), v_evidence.next_action, '{}');
        v_row.payable_until := coalesce(v_evidence.payable_until, v_row.payable_until);
        v_row.debiting := v_row.status = 'pending' AND v_evidence.debiting IS TRUE;
        v_row.unmarked := v_row.unmarked AND v_evidence.mark IS NULL AND v_evidence.source <> 'operator';
    END IF;
    v_row.spent := v_row.spent OR v_evidence.spent IS TRUE;
    -- An attempt that a webhook decided stays due until its key has a response.
    IF v_moved AND (v_holder OR v_old.status NOT IN ('processing', 'in_doubt') OR v_old.idempotency_key = '') OR v_row.debiting > v_old.debiting THEN
        v_row.due_at := payments.schedule_query(p_attempt => v_row, p_in_flight_window => v_evidence.in_flight_window);
        IF v_row.due_at IS NULL AND v_old.status = 'succeeded' THEN
            -- Its key may still wait for a response. If not, the reconciler only clears this.
            v_row.due_at := v_old.due_at;
        END IF;
    END IF;
    IF v_row.due_at IS NOT NULL THEN
        v_row.due_at := greatest(v_row.due_at, clock_timestamp() + v_evidence.retry_after);
    END IF;
    UPDATE payments.movements AS m
       SET trade_no = v_row.trade_no, next_action = v_row.next_action, payable_until = v_row.payable_until, sent_at = v_row.sent_at,
           rechecks = v_row.rechecks, unmarked = v_row.unmarked, debiting = v_row.debiting, spent = v_row.spent, due_at = v_row.due_at
     WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;

    IF v_moved THEN
        PERFORM payments.write_journal(
            p_attempt => v_row, p_event => v_row.kind || '_' || CASE WHEN v_row.failure_kind = 'unsent' THEN 'released' ELSE v_row.status END,
            p_detail => jsonb_build_object(
                'trade_no', v_row.trade_no, CASE WHEN v_row.status = 'in_doubt' THEN 'code' ELSE 'failure_code' END, v_row.failure_code,
                'request_id', CASE WHEN v_row.status IN ('failed', 'in_doubt') THEN v_evidence.request_id END));
    END IF;
    IF v_row.kind = 'refund' THEN
        IF v_moved AND v_row.status <> 'in_doubt' THEN
            IF v_old.status = 'failed' AND v_row.status <> 'failed' AND v_old.direct AND NOT isfinite(v_old.sent_at) THEN
                -- Nothing was in flight, so after a loss this is the client's own retry, not a late success.
                PERFORM 1 FROM payments.recoveries AS r WHERE r.detected_at > v_old.updated_at;
                v_old.status := CASE WHEN FOUND THEN 'processing' ELSE 'failed' END;
            END IF;
            PERFORM payments.settle_refund(p_refund => v_row, p_before => v_old.status);
        END IF;
        IF v_evidence.undelivered AND v_row.status = 'pending' THEN
            PERFORM payments.open_refund_case(p_refund => v_row, p_kind => 'refund_undelivered', p_code => v_evidence.code);
        END IF;
    ELSIF v_row.status = 'succeeded' THEN
        IF v_moved THEN
            -- A debit that was unresolved began when we sent it.
            v_evidence.paid_at := coalesce(v_evidence.paid_at, CASE WHEN v_old.direct AND payments.blocks_order(p_charge => v_old) THEN v_old.created_at END);
            PERFORM payments.credit_payment(p_charge => v_row, p_evidence => v_evidence, p_auto_refund => p_auto_refund);
        END IF;
        -- A partial total may include refunds that are pending or lost. Those are recorded when the provider names them.
        IF v_evidence.source <> 'webhook' AND v_evidence.refunded_total >= v_row.amount THEN
            PERFORM 1 FROM payments.orders AS o
              WHERE o.merchant = p_merchant AND o.order_id = v_row.order_id AND o.paid_charge_id = p_movement_id AND o.refunded = 0;
            IF FOUND AND NOT v_moved AND v_row.direct THEN
                PERFORM payments.open_payment_case(p_charge => v_row, p_kind => 'refunded_at_provider');
            END IF;
            PERFORM payments.record_refunded_total(p_charge => v_row, p_total => v_evidence.refunded_total);
        END IF;
    ELSIF v_moved OR v_row.debiting < v_old.debiting THEN
        PERFORM payments.settle_order(p_merchant => p_merchant, p_order_id => v_row.order_id);
    END IF;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.apply_evidence(text, text, payments.evidence, bigint, boolean) IS
'Internal: applies evidence to a charge or refund and returns it as it then is. p_fence: the caller holds the attempt under this fence.';
