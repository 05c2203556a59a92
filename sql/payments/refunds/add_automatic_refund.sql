-- Stores a refund of an extra payment. It is due immediately, and the reconciler sends it. Its reference is derived
-- from the payment and from the number of such refunds before it. A rejected one is sent again under its reference if
-- it can be.
--
-- The caller has locked the order, and calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.add_automatic_refund(p_charge payments.movements, p_amount bigint)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_id      text := payments.derive_automatic_refund_id(p_charge => p_charge);
    v_refund  payments.movements;
    v_request payments.movements;
BEGIN
    LOOP
        SELECT * INTO v_refund
          FROM payments.movements AS m WHERE m.merchant = p_charge.merchant AND m.movement_id = v_id;
        EXIT WHEN NOT FOUND;
        IF v_refund.failure_kind IN ('unsent', 'refused') AND NOT (v_refund.spent OR v_refund.superseded)
            AND v_refund.origin = 'automatic' AND v_refund.amount = p_amount
        THEN
            -- If an earlier request may still be in flight, the reconciler queries the provider first.
            v_request.token := '';
            PERFORM payments.resume_movement(
                p_attempt => v_refund, p_fence => v_refund.fence, p_lease => interval '0', p_request => v_request);
            UPDATE payments.movements AS m
               SET origin = 'automatic', sent_at = m.earlier_sent_at,
                   request_state = CASE WHEN m.earlier_sent_at IS NULL THEN 'unsent'::payments.request_state
                                        ELSE 'in_flight'::payments.request_state END
             WHERE m.merchant = p_charge.merchant AND m.movement_id = v_id
            RETURNING m.* INTO v_refund;
            RETURN v_refund;
        END IF;
        v_id := 'rf_' || payments.derive_digits(p_parts => ARRAY[v_id, 'next']);
    END LOOP;
    INSERT INTO payments.movements AS m (
        movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, account, number, direct, amount,
        currency, origin, request_state, status, due_at, created_at, updated_at)
    VALUES (
        v_id, 'refund', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider,
        p_charge.account, v_id, true, p_amount, p_charge.currency, 'automatic', 'unsent', 'processing', v_now, v_now,
        v_now)
    RETURNING m.* INTO v_refund;
    RETURN v_refund;
END;
$function$;

COMMENT ON FUNCTION payments.add_automatic_refund(payments.movements, bigint) IS
'Internal: stores a refund of an extra payment, for the reconciler to send.';
