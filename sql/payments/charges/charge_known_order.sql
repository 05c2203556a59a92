-- Decides what a claimed key may do with an existing order, and so what prevents a second charge. Before this, start_charge
-- has handled a key that is in use or has a response, and has asked for a look-up if commits may be lost.
-- The first rule that applies decides:
--   1. The order is another merchant's, or has another amount or currency: order_taken or order_mismatch.
--   2. The key has an attempt to continue: resume_request continues it. An unresolved attempt is queried first, and is sent
--      again, under the same reference, only after "not found" and if may_send allows it. A direct debit that may be in flight
--      also needs a provider that has barred it or has the policy ResendCharge (mayResend in internal/payments/attempt.go).
--   3. The order is paid: order_paid. It is closed, cancelled or expired: order_closed.
--   4. The request matches the pending open charge, or a debit is in progress: query_first, unless the caller has just
--      checked or the charge was queried in the last three seconds. A matching request then gets charge_open. It does not match
--      a charge that it asks to replace, or whose link is about to expire (leaves_time_to_pay).
--   5. Another charge may be moving money (blocks_order), the open charge's first request is still running (at another
--      provider: for five seconds at most), or the open charge is pending after the caller's check and is either
--      direct or not among those that were checked: charge_in_progress.
--   6. The open charge is pending and the caller has checked nothing: close_first.
--   7. The request is a direct debit, and any charge is pending at a provider whose pages can start a bank debit:
--      close_first, or charge_in_progress if the caller could not close it.
--   8. The request is a direct debit in a recovery window, and at its provider the order has both an earlier attempt and an
--      open case about a payment that may be ours: charge_in_progress.
--   9. Otherwise add_charge starts the charge, even if an earlier payment page could not be closed.
-- If two charges are paid nevertheless, credit_payment handles the second.
--
-- Locks: the order, its movements, stock. The caller holds the key.
CREATE OR REPLACE FUNCTION payments.charge_known_order(
    p_request     payments.movements,
    p_recovered   boolean,
    p_stem        text,
    p_lease       interval,
    p_checked     text[],
    p_bank_debits text[],
    p_replaces    text
)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_query_gap CONSTANT interval := interval '3 seconds';
    c_patience  CONSTANT interval := interval '5 seconds';
    c_switch    CONSTANT interval := interval '1 minute';
    v_now       timestamptz;
    v_order     payments.orders;
    v_row       payments.movements;
    v_page      payments.movements;
    v_same      boolean;
    v_repeats   boolean := false;
    v_outcome   text;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_request.merchant AND o.order_id = p_request.order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN payments.reject_request(p_request => p_request, p_outcome => 'order_taken', p_attempt => NULL);
    ELSIF v_order.amount <> p_request.amount OR v_order.currency <> p_request.currency THEN
        RETURN payments.reject_request(p_request => p_request, p_outcome => 'order_mismatch', p_attempt => NULL);
    END IF;
    v_now := clock_timestamp();

    -- The key's own attempt goes first: one without a response, or its payment after the response has expired.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = v_order.merchant AND m.order_id = v_order.order_id AND m.kind = 'charge'
       AND (m.idempotency_key = p_request.idempotency_key
            OR m.origin = 'adopted' AND right(m.movement_id, 14) = right(p_request.movement_id, 14))
       AND (m.movement_id = v_order.paid_charge_id
            OR v_order.paid_charge_id IS NULL
               AND (p_recovered AND m.failure_kind IS DISTINCT FROM 'unsent'
                    OR m.status IN ('processing', 'in_doubt') AND m.provider = p_request.provider AND m.method = p_request.method))
     ORDER BY m.status IN ('processing', 'in_doubt') DESC, m.created_at DESC
     LIMIT 1;
    IF FOUND THEN
        PERFORM payments.mark_claim(p_request => p_request);
        RETURN payments.resume_request(p_order => v_order, p_attempt => v_row, p_fence => p_request.fence, p_lease => p_lease);
    END IF;

    -- Choose the charge that paid the order, or else one that blocks it, or else the one that the buyer is asked to pay.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = v_order.merchant AND m.order_id = v_order.order_id
       AND (m.movement_id IN (v_order.paid_charge_id, v_order.open_charge_id) OR payments.blocks_order(p_charge => ROW(m.*)))
     ORDER BY m.status = 'succeeded' DESC, payments.blocks_order(p_charge => ROW(m.*)) DESC
     LIMIT 1;
    v_same := v_row.status = 'pending' AND v_row.movement_id = v_order.open_charge_id AND v_row.movement_id IS DISTINCT FROM p_replaces
              AND payments.leaves_time_to_pay(p_charge => v_row, p_order => v_order, p_request => p_request, p_now => v_now)
              AND (v_row.provider, v_row.method, v_row.parameter_hash) = (p_request.provider, p_request.method, p_request.parameter_hash);
    IF p_request.direct THEN
        IF (payments.get_recovery()).detected_at IS NOT NULL THEN
            -- An unproven payment may be the lost first try of this very debit. Its reference would stop the debit,
            -- but only the order's first attempt at the provider gets that one.
            PERFORM 1 FROM payments.cases AS c
              WHERE c.kind IN ('unverified_payment', 'earlier_payment') AND c.order_id = v_order.order_id
                AND c.merchant IN (v_order.merchant, p_request.account) AND c.resolved_at IS NULL AND c.detail ->> 'provider' = p_request.provider;
            v_repeats := FOUND AND EXISTS (
                SELECT 1 FROM payments.movements AS m
                 WHERE m.merchant = v_order.merchant AND m.order_id = v_order.order_id AND (m.provider = p_request.provider) IS TRUE);
        END IF;
        SELECT * INTO v_page
          FROM payments.movements AS m
         WHERE m.merchant = v_order.merchant AND m.order_id = v_order.order_id
           AND (m.kind = 'charge' AND m.status = 'pending' AND m.provider = ANY (p_bank_debits)) IS TRUE
         ORDER BY m.created_at
         LIMIT 1;
    END IF;
    IF v_order.paid_charge_id IS NOT NULL THEN
        v_outcome := 'order_paid';
    ELSIF v_order.status = 'closed' OR v_order.cancelled_at IS NOT NULL OR v_order.expires_at <= v_now THEN
        v_outcome := 'order_closed';
        v_row := NULL;
    ELSIF (v_same OR v_row.debiting) AND p_checked IS NULL AND coalesce(v_row.queried_at < v_now - c_query_gap, true) THEN
        UPDATE payments.movements AS m SET queried_at = v_now WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
        v_outcome := 'query_first';
    ELSIF v_same AND p_bank_debits IS NULL THEN
        -- A server of schema 12 does not know charge_open, and stores the response with finish_attempt.
        RETURN payments.build_result(p_outcome => 'claimed', p_fence => p_request.fence, p_attempt => v_row);
    ELSIF v_same THEN
        v_outcome := 'charge_open';
    ELSIF payments.blocks_order(p_charge => v_row)
        -- A second request waits while the open charge's first request is running. After c_patience, the buyer may
        -- switch to another provider.
        OR v_row.status = 'processing' AND v_row.earlier_sent_at IS NULL
           AND (v_row.provider = p_request.provider OR v_row.sent_at > v_now - c_patience)
        -- A card that awaited authentication may have been debited, unless its close is confirmed.
        OR v_row.status = 'pending' AND p_checked IS NOT NULL AND (v_row.direct OR v_row.movement_id <> ALL (p_checked))
    THEN
        v_outcome := 'charge_in_progress';
    ELSIF v_row.status = 'pending' AND p_checked IS NULL THEN
        v_outcome := 'close_first';
    ELSIF v_page.movement_id IS NOT NULL THEN
        -- The buyer may have started a bank debit there whose webhook is lost. Only a confirmed close rules that out.
        v_row := v_page;
        v_outcome := CASE WHEN v_page.movement_id = ANY (p_checked) THEN 'charge_in_progress' ELSE 'close_first' END;
    ELSIF v_repeats THEN
        v_outcome := 'charge_in_progress';
    ELSE
        -- The reconciler closes the pending charge that the new one replaces.
        IF v_row.status = 'pending' THEN
            PERFORM payments.request_status_query(p_attempt => v_row);
        END IF;
        RETURN payments.add_charge(p_order => v_order, p_request => p_request, p_stem => p_stem, p_lease => p_lease);
    END IF;
    IF v_outcome = 'close_first' THEN
        -- The close commits before the next charge starts, and another buyer must not get the items in between.
        UPDATE payments.orders AS o SET reserved_until = v_now + c_switch WHERE o.merchant = v_order.merchant AND o.order_id = v_order.order_id;
    END IF;
    RETURN payments.reject_request(p_request => p_request, p_outcome => v_outcome, p_attempt => v_row);
END;
$function$;

COMMENT ON FUNCTION payments.charge_known_order(payments.movements, boolean, text, interval, text[], text[], text) IS
'Internal: the part of start_charge for an order that exists. p_request is the attempt that is asked for.';
