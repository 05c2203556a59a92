-- Decides whether a server may reverse a direct debit that it has just queried, and records the reversal before it is
-- sent.
--
-- A reversal returns whatever has been paid by the time it arrives, so payonce must not both credit a payment and
-- reverse it. Both decisions are made under the order's lock. No reversal starts once the charge has succeeded, and
-- weigh_evidence credits no payment while a reversal is on record (an operator can override that after 15 minutes).
--
-- The first rule that applies decides:
--   1. The charge has a final state. Nothing is sent.
--   2. The query shows a payment, and no earlier reversal can still arrive. Nothing is sent, and the payment can be
--      credited.
--   3. The database may have lost commits that credited a payment and notified the shop. Nothing is sent yet. This
--      rule applies in two situations:
--      - The query shows a payment, and an earlier reversal began before the loss of commits was detected.
--      - The query shows no payment, but its data may date from before the loss was detected (see p_query_age). The
--        buyer may have paid since.
--   4. Otherwise the reversal is sent. If the query shows a payment here, an earlier reversal can still arrive, so the
--      payment cannot be credited. A new reversal resolves the charge sooner than waiting for the earlier reversal's
--      in-flight window to end.
--
-- Locks: the order, then the attempt.
CREATE OR REPLACE FUNCTION payments.start_reversal(
    p_merchant          text,
    p_order_id          text,
    p_movement_id       text,
    p_paid              boolean,
    p_query_age         interval,
    p_in_flight_window  interval,
    OUT sent_at         timestamptz,
    OUT earlier_sent_at timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now     timestamptz;
    v_lost_at timestamptz;
    v_row     payments.movements;
BEGIN
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id FOR NO KEY UPDATE;
    IF v_row.status IN ('succeeded', 'failed') THEN
        RETURN;
    END IF;
    SELECT w.lost_at INTO v_lost_at FROM payments.weigh_loss(p_charge => v_row, p_refund => NULL) AS w WHERE w.lost_at >= v_row.created_at;
    v_now := clock_timestamp();

    -- Set earlier_sent_at if an earlier reversal can still reach the provider. The caller has just queried the
    -- charge's status at the provider. Ignore a reversal whose in-flight window ended before that query, because the
    -- query would have shown its effect.
    --
    -- If the database has lost commits, they may have included the record of a resend of the reversal. Assume that the
    -- resend happened at the latest possible time: when the loss was detected (v_lost_at).
    IF v_row.reversal_sent_at IS NOT NULL AND greatest(v_row.reversal_sent_at, v_lost_at) + p_in_flight_window >= v_now - p_query_age THEN
        earlier_sent_at := greatest(v_row.reversal_sent_at, v_lost_at);
    END IF;
    IF p_paid AND earlier_sent_at IS NULL THEN
        UPDATE payments.movements AS m SET reversal_sent_at = NULL WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
        RETURN;
    ELSIF v_lost_at >= (CASE WHEN p_paid THEN v_row.reversal_sent_at ELSE v_now - p_query_age END) THEN
        RETURN;
    END IF;

    -- withdraw_reversal identifies a reversal by its sent_at, so this time must differ from that of the earlier
    -- reversal.
    v_now := greatest(v_now, earlier_sent_at + interval '1 microsecond');
    sent_at := v_now;
    UPDATE payments.movements AS m SET reversal_sent_at = v_now WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
    -- Turn off the fast path of finish_attempt, because it skips weigh_evidence and would credit a payment despite this
    -- reversal.
    UPDATE payments.orders AS o SET fast_path = false WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.fast_path;
    PERFORM 1 FROM payments.journal AS j
      WHERE j.merchant = p_merchant AND j.order_id = p_order_id AND j.charge_id = p_movement_id AND j.event = 'charge_reversing';
    IF NOT FOUND THEN
        PERFORM payments.write_journal(p_attempt => v_row, p_event => 'charge_reversing');
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.start_reversal(text, text, text, boolean, interval, interval) IS
'Call this after a status query that shows the charge as not reversed, and send the reversal only if sent_at is not null. p_paid: the query
shows a payment. p_query_age: the state that it shows is at most this old. p_in_flight_window: how long a reversal may take to arrive.
earlier_sent_at: an earlier reversal may still arrive. If the provider refuses this one, pass both times to withdraw_reversal.';
