-- Applies a webhook about a refund, whether the refund was made through payonce or outside it.
--
-- p_charge must be a successful charge, and the caller must have locked its order.
CREATE OR REPLACE FUNCTION payments.apply_refund_event(
    p_charge   payments.movements,
    p_event    text,
    p_evidence payments.evidence
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_evidence payments.evidence := p_evidence;
    v_name     text := coalesce(p_evidence.refund_number, p_evidence.refund_trade_no);
    v_match    payments.match;
    v_refund   payments.movements;
    v_returned boolean;
BEGIN
    v_evidence.kind := 'refund';
    v_evidence.result := CASE WHEN p_event = 'refund_failed' THEN 'returned'
                              WHEN p_event IN ('refund_partial', 'refund_full') THEN 'succeeded' ELSE 'pending' END;
    v_evidence.undelivered := p_event = 'refund_undelivered';
    v_match := payments.match_attempt(p_evidence => v_evidence, p_attempt => p_charge);
    v_refund := v_match.refund;
    IF p_event = 'refund_reopened' AND v_refund.status = 'succeeded' THEN
        v_evidence.result := 'reopened';
    -- A refund_pending event is usually ignored, because the stored state may be newer than the event. It is applied
    -- in two situations:
    --   - payonce does not know the refund.
    --   - The refund is stored as failed (unsent or refused), and its reference can be used again. The event then
    --     means that the refund was sent again, and that the database lost the record of that retry.
    ELSIF p_event IN ('refund_pending', 'refund_reopened') AND v_match.outcome <> 'unknown_refund'
        AND (v_refund.failure_kind IN ('unsent', 'refused') AND NOT v_refund.spent) IS NOT TRUE
    THEN
        RETURN true;
    END IF;

    -- A refund that payonce does not know may be one of its own automatic refunds. Suppose payonce refunded a payment
    -- for a cancelled order, and a failover then lost both the cancellation and the refund. The order looks paid,
    -- although the buyer gets the money back. So a case opens below to stop the shop from delivering, even if the
    -- refund is still pending.
    v_returned := v_match.outcome = 'unknown_refund' AND v_evidence.result IN ('pending', 'succeeded')
                  AND v_name = payments.derive_automatic_refund_id(p_charge => p_charge);
    IF p_event = 'refund_full' AND v_refund.movement_id IS NULL AND p_charge.rechecks > 0
        AND p_charge.provider = ANY (payments.list_providers(p_trait => 'reports_cancel_refunds'))
    THEN
        -- A cancel request that arrives late may still reverse this charge, which is why the reconciler keeps querying
        -- it (rechecks > 0, see needs_rechecks). This provider reports such a reversal as a full refund. So treat the
        -- event as that reversal, unless a known refund of the charge explains the event.
        PERFORM 1 FROM payments.movements AS m
          WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
            AND (m.kind = 'refund') IS TRUE AND m.status <> 'failed' AND m.origin <> 'manual';
        v_returned := v_returned OR NOT FOUND;
    END IF;
    IF v_returned THEN
        PERFORM 1 FROM payments.orders AS o
          WHERE o.merchant = p_charge.merchant AND o.order_id = p_charge.order_id AND o.paid_charge_id = p_charge.movement_id;
        IF FOUND THEN
            PERFORM payments.open_payment_case(p_charge => p_charge, p_kind => 'refunded_at_provider');
        END IF;
    END IF;

    IF v_match.outcome = 'unknown_refund' THEN
        -- An event without a reference may be about a refund of ours whose response has not been stored yet.
        PERFORM 1 FROM payments.movements AS m
          WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
            AND (p_evidence.refund_number IS NULL AND p_evidence.refund_trade_no IS NOT NULL AND m.kind = 'refund'
                 AND m.status IN ('processing', 'in_doubt') AND m.amount = p_evidence.refund_amount) IS TRUE;
        IF FOUND THEN
            RETURN false;
        END IF;
        -- A refund without key_hash may have been retried in the same row, under a new
        -- reference. The first reference remains as the row's movement_id. An event with that reference is about the
        -- failed try, so ignore it.
        PERFORM 1 FROM payments.movements AS m
          WHERE m.merchant = p_charge.merchant AND m.movement_id = v_name AND m.of_id = p_charge.movement_id AND m.key_hash IS NULL;
        IF FOUND THEN
            RETURN true;
        END IF;
        -- The provider may have reported the payment's total refunded amount before this webhook arrived. payonce then
        -- stored a row for the refund without knowing its provider ID. Add that ID to the row.
        UPDATE payments.movements AS m
           SET trade_no = coalesce(p_evidence.refund_trade_no, v_name)
         WHERE m.merchant = p_charge.merchant AND m.movement_id = (
                   SELECT min(r.movement_id)
                     FROM payments.movements AS r
                    WHERE r.merchant = p_charge.merchant AND r.order_id = p_charge.order_id AND r.of_id = p_charge.movement_id
                      AND (r.kind = 'refund') IS TRUE AND r.status = 'succeeded' AND r.amount = p_evidence.refund_amount
                      AND (r.origin = 'external' AND r.trade_no IS NULL
                           OR r.origin = 'legacy' AND starts_with(coalesce(r.trade_no, r.number), 'webhook:')
                           -- A row for a full refund matches with any origin, because adopt_refund changes the
                           -- origin to client when it gives the row to a client's retry.
                           OR r.trade_no IS NULL AND r.amount = p_charge.amount AND v_evidence.result = 'succeeded'))
        RETURNING m.* INTO v_refund;
        IF NOT FOUND AND v_evidence.result IN ('pending', 'succeeded') THEN
            -- When a provider reports only a payment's total refunded amount, payonce stores a row that may combine
            -- several refunds. If such a row already includes the event's refund, ignore the event, or the refund
            -- would count twice. The row is assumed to include the refund if:
            --   - the whole payment is recorded as refunded, and the refund is not known to be newer than the row, or
            --   - the row's amount exceeds the refund's, and the row was stored after the time that the event reports.
            PERFORM 1 FROM payments.movements AS m
              WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
                AND (m.kind = 'refund') IS TRUE AND m.status = 'succeeded' AND m.origin <> 'manual'
             HAVING sum(m.amount) >= p_charge.amount
                    AND bool_or(m.trade_no IS NULL AND (m.origin = 'external' OR m.amount = p_charge.amount)
                                AND (m.created_at < p_evidence.reported_at) IS NOT TRUE)
                 OR bool_or(m.origin = 'external' AND m.trade_no IS NULL AND m.amount > p_evidence.refund_amount AND m.created_at > p_evidence.reported_at);
            IF FOUND THEN
                RETURN true;
            END IF;
        END IF;
    END IF;
    IF v_match.outcome = 'amount_mismatch' AND v_evidence.result = 'succeeded' AND v_refund.status NOT IN ('pending', 'succeeded') THEN
        -- Another request used this reference with a different amount, and the database lost its record. The provider
        -- makes only one refund per reference, so store the amount that the provider reports.
        UPDATE payments.movements AS m SET amount = p_evidence.refund_amount WHERE m.merchant = v_refund.merchant AND m.movement_id = v_refund.movement_id;
    ELSIF v_match.outcome = 'other_refund' THEN
        -- The provider made two refunds from one request.
        v_refund := payments.add_external_refund(p_charge => p_charge, p_number => p_evidence.refund_trade_no, p_trade_no => NULL,
                                                 p_amount => coalesce(p_evidence.refund_amount, v_refund.amount),
                                                 p_at => p_evidence.returned_at);
        IF v_evidence.result = 'succeeded' THEN
            PERFORM payments.open_refund_case(p_refund => v_refund, p_kind => 'refunded_twice');
        END IF;
    ELSIF v_refund.movement_id IS NULL AND p_evidence.refund_amount IS NOT NULL THEN
        v_refund := payments.add_external_refund(p_charge => p_charge, p_number => v_name, p_trade_no => p_evidence.refund_trade_no,
                                                 p_amount => p_evidence.refund_amount, p_prefix => p_evidence.prefix,
                                                 p_at => p_evidence.returned_at);
    END IF;

    IF v_refund.movement_id IS NOT NULL THEN
        PERFORM payments.apply_evidence(p_merchant => v_refund.merchant, p_movement_id => v_refund.movement_id, p_evidence => v_evidence);
        v_name := NULL;
    ELSIF v_evidence.result <> 'succeeded' AND EXISTS (
        SELECT 1 FROM payments.orders AS o WHERE o.merchant = p_charge.merchant AND o.order_id = p_charge.order_id AND o.paid_charge_id = p_charge.movement_id)
    THEN
        -- The event has no amount, so the refund cannot be stored. Open a case instead, provided that this charge paid
        -- the order. If the charge is an extra payment, it already has a case.
        PERFORM payments.open_case(
            p_merchant => p_charge.merchant, p_kind => p_event, p_order_id => p_charge.order_id, p_charge_id => p_charge.movement_id,
            p_event_key => v_name, p_detail => jsonb_strip_nulls(jsonb_build_object('refund_id', v_name, 'failure_code', p_evidence.code)));
    END IF;
    IF p_evidence.refunded_total IS NULL OR v_evidence.result <> 'succeeded' THEN
        RETURN true;
    END IF;
    RETURN payments.record_refunded_total(p_charge => p_charge, p_total => p_evidence.refunded_total, p_number => v_name,
                                          p_at => p_evidence.returned_at);
END;
$function$;

COMMENT ON FUNCTION payments.apply_refund_event(payments.movements, text, payments.evidence) IS
'Internal: records a refund that a webhook reports. False: it or its total may belong to a refund that has no result
yet, so the webhook must come again.';
