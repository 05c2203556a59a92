-- Updates an order, its cases and its events after one of its refund attempts has a new result.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.settle_refund(p_refund payments.movements, p_before text, p_unattended boolean DEFAULT false)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_extra    CONSTANT text[] := payments.list_case_kinds(p_trait => 'extra');
    c_warnings CONSTANT text[] := payments.list_case_kinds(p_trait => 'warning');
    v_now      timestamptz := clock_timestamp();
    v_id       text := coalesce(p_refund.retry_of, p_refund.movement_id);
    v_order    payments.orders;
    v_total    bigint;
    v_status   text;
    v_current  payments.movements;
    v_charge   payments.movements;
    v_repeated boolean;
    v_kind     text;
    v_refusal  boolean := p_refund.status = 'failed' AND payments.is_refusal_refund(p_refund => p_refund);
    -- v_unseen is true if the client may never see this result in an HTTP response. Only a client whose first request
    -- is still running is sure to see it. Any other client has been told that the refund is accepted or in doubt, and
    -- may have stopped retrying.
    v_unseen   boolean := p_unattended IS TRUE OR p_before <> 'processing' OR p_refund.request_state = 'in_flight' OR p_refund.inquiries > 0
                          OR p_refund.origin IN ('automatic', 'external') OR v_refusal;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.merchant = p_refund.merchant AND o.order_id = p_refund.order_id;
    SELECT least(coalesce(sum(m.amount) FILTER (WHERE m.status = 'succeeded'), 0), v_order.amount)::bigint,
           -- The buyer may be repaid twice in two situations: another attempt of this refund is pending or has
           -- succeeded, or another refund was made while this one was believed to have failed.
           bool_or(m.movement_id <> p_refund.movement_id
                   AND (coalesce(m.retry_of, m.movement_id) = v_id AND m.status IN ('pending', 'succeeded')
                        OR p_before = 'failed' AND m.status <> 'failed' AND m.updated_at >= p_refund.created_at))
           -- The buyer is also repaid twice if a manual repayment, such as a bank transfer, and the refunds together
           -- exceed the order's amount. The provider cannot prevent this, because it does not know of the manual
           -- repayment.
           OR p_refund.status = 'succeeded' AND bool_or(m.status = 'succeeded' AND m.origin = 'manual')
              AND sum(m.amount) FILTER (WHERE m.status = 'succeeded') > v_order.amount
      INTO v_total, v_repeated
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND (m.kind = 'refund') IS TRUE
       AND m.of_id = p_refund.of_id;
    v_status := CASE WHEN v_total = 0 THEN 'paid' WHEN v_total < v_order.amount THEN 'partially_refunded'
                     ELSE 'refunded' END;
    UPDATE payments.orders AS o
       SET refunded = v_total, updated_at = v_now, status = v_status,
           lane = regexp_replace(o.lane, '^[a-z_]+', v_status)
     WHERE o.merchant = p_refund.merchant AND o.order_id = p_refund.order_id AND o.paid_charge_id = p_refund.of_id AND o.refunded <> v_total;

    -- The refund is represented by its latest attempt that has not failed, or by its latest attempt if all have failed.
    SELECT * INTO STRICT v_current
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND coalesce(m.retry_of, m.movement_id) = v_id
     ORDER BY m.status = 'failed', m.attempt DESC
     LIMIT 1;
    UPDATE payments.movements AS m
       SET superseded = NOT m.superseded
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND coalesce(m.retry_of, m.movement_id) = v_id
       AND m.superseded = (m.movement_id = v_current.movement_id);

    -- Some open cases advise the operator to refund the payment. Store the refunded total in them, so that the
    -- operator sees how much has already gone back. The total replaces the note of apply_charge_effects that an
    -- unknown amount was refunded.
    UPDATE payments.cases AS c
       SET detail = (c.detail - 'cause') || jsonb_build_object('refunded', v_total)
     WHERE c.merchant = p_refund.merchant AND c.order_id = p_refund.order_id AND c.charge_id = p_refund.of_id AND c.resolved_at IS NULL
       AND (v_total > 0 OR c.detail ?| '{refunded,cause}')
       AND (c.kind = ANY (c_warnings) OR c.kind = ANY (c_extra) AND p_refund.of_id IS DISTINCT FROM v_order.paid_charge_id);

    IF p_refund.status <> 'failed' THEN
        -- Resolve the cases about this refund's failure: an operator who acted on them now could refund twice.
        UPDATE payments.cases AS c
           SET resolved_at = v_now
         WHERE c.merchant = p_refund.merchant AND c.order_id = p_refund.order_id AND c.resolved_at IS NULL AND c.detail ->> 'refund_id' = v_id
           AND (c.kind = 'refund_failed' OR c.kind = 'refund_undelivered' AND p_refund.status = 'succeeded');
        -- After a loss of commits, a refund_failed event is held back, because the refund may have had a retry whose
        -- record was lost (see is_event_in_doubt). Here an attempt of the refund is pending, so any earlier failure no
        -- longer stands. Withdraw that failure's event before it is sent.
        IF p_refund.status = 'pending' AND (payments.weigh_loss(p_charge => NULL, p_refund => NULL)).lost_at IS NOT NULL THEN
            UPDATE payments.outbox AS e
               SET withdrawn_at = v_now
              FROM payments.movements AS m
             WHERE e.merchant = p_refund.merchant AND e.order_id = p_refund.order_id AND e.kind = 'refund_failed' AND e.withdrawn_at IS NULL
               AND m.merchant = e.merchant AND m.movement_id = e.reference AND coalesce(m.retry_of, m.movement_id) = v_id;
        END IF;
        -- Tell the shop only about refunds of the payment that paid the order. Any other payment is excess. Its refund
        -- does not change the order, and the shop has already received a payment_not_taken event for that payment.
        IF p_refund.status = 'succeeded' AND p_refund.of_id = v_order.paid_charge_id THEN
            PERFORM payments.emit_event(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id, p_kind => 'refund_notice',
                                        p_reference => p_refund.movement_id);
        END IF;
        IF v_repeated OR payments.may_repeat_repayment(p_refund => p_refund) THEN
            PERFORM payments.open_refund_case(p_refund => p_refund, p_kind => 'refunded_twice');
        END IF;
    ELSIF p_before <> 'failed' AND p_refund.of_id IS DISTINCT FROM v_order.paid_charge_id THEN
        -- The refund of an excess payment has failed, so make sure that this payment has an open case. Send no
        -- refund_failed event: the shop would react by refunding the order, which would return the wrong payment.
        SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.merchant = p_refund.merchant AND m.movement_id = p_refund.of_id;
        PERFORM 1 FROM payments.cases AS c
          WHERE c.merchant = p_refund.merchant AND c.order_id = p_refund.order_id AND c.charge_id = p_refund.of_id AND c.resolved_at IS NULL
            AND c.kind = ANY (c_extra);
        IF NOT FOUND AND v_total < v_charge.amount THEN
            v_kind := CASE WHEN v_charge.unmarked THEN 'unverified_payment' WHEN v_order.paid_charge_id IS NULL THEN 'paid_after_close'
                           ELSE 'second_payment' END;
            PERFORM payments.open_payment_case(p_charge => v_charge, p_kind => v_kind, p_paid_by => v_order.paid_charge_id,
                                               p_event_key => payments.derive_case_key(p_attempt => p_refund, p_kind => v_kind));
        END IF;
    ELSIF v_refusal AND p_refund.failure_kind <> 'returned' THEN
        -- The reconciler retries the refund of a refused order, and claim_refusal reports only the last failure. A
        -- refund whose money came back is reported at once, because the buyer's account may no longer exist.
        NULL;
    ELSIF p_before <> 'failed' AND (p_refund.failure_kind <> 'unsent' OR v_unseen) THEN
        -- Send a refund_failed event. If the provider never applied the refund (unsent), this branch runs only if the
        -- client may miss the result (v_unseen). A client that is still waiting needs no event, because it gets 502 or
        -- 503 and retries.
        IF v_unseen THEN
            -- The same attempt can fail twice, because a retry sends it again under the same movement_id. emit_event
            -- would drop the second refund_failed as a duplicate, and the client might never learn of this failure.
            -- That duplicate check ignores withdrawn events, so withdraw the first event.
            UPDATE payments.outbox AS e
               SET withdrawn_at = v_now
             WHERE e.merchant = p_refund.merchant AND e.order_id = p_refund.order_id AND e.kind = 'refund_failed'
               AND e.reference = p_refund.movement_id AND e.withdrawn_at IS NULL;
        END IF;
        PERFORM payments.emit_event(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id, p_kind => 'refund_failed',
                                    p_reference => p_refund.movement_id);
        -- If the refund was paid twice, it still stands, so that event is not sent. But the shop has counted both
        -- payouts, because a refunded_twice case told it to.
        IF p_before = 'succeeded' THEN
            PERFORM 1 FROM payments.movements AS m
              WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id
                AND coalesce(m.retry_of, m.movement_id) = v_id AND (m.status = 'succeeded') IS TRUE;
            IF FOUND THEN
                PERFORM payments.emit_event(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id,
                                            p_kind => 'duplicate_refund_failed', p_reference => p_refund.movement_id);
            END IF;
        END IF;
        IF v_current.status = 'failed' AND v_unseen THEN
            PERFORM payments.open_refund_case(p_refund => p_refund, p_kind => 'refund_failed', p_code => p_refund.failure_code);
        END IF;
    END IF;
    PERFORM payments.review_cases(p_merchant => p_refund.merchant, p_charge_id => p_refund.of_id);
END;
$function$;

COMMENT ON FUNCTION payments.settle_refund(payments.movements, text, boolean) IS
'Internal: what follows when a refund attempt is accepted, succeeds or fails. p_before: its previous status. p_unattended: as in payments.evidence.';
