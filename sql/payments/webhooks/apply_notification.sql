-- Applies a provider's notification in one round trip: claims the event, moves
-- charge, refund and order, completes the event, all in one transaction. A
-- second delivery of the event waits for the first and is a duplicate; one
-- that fails leaves no trace, so that the redelivery does the work.
--
-- Locks, in this order: the event's key, the order, its movements, stock.
CREATE OR REPLACE FUNCTION payments.apply_notification(
    p_provider       text,
    p_event_key      text,
    p_event          text,
    p_order_id       text,
    p_trade_no       text,
    p_amount         bigint,
    p_currency       text,
    p_refund_id      text,
    p_refunded       bigint,
    p_refunded_total bigint,
    p_code           text,
    p_ttl            interval DEFAULT '30 days',
    p_number         text DEFAULT NULL,
    p_charge_id      text DEFAULT NULL,
    p_paid_at        timestamptz DEFAULT NULL,
    p_prefix         text DEFAULT NULL,
    p_give_back      boolean DEFAULT false,
    p_scope          text DEFAULT 'webhook',
    p_respond_by     timestamptz DEFAULT NULL
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_claim  guard.result;
    v_order  payments.orders;
    v_charge payments.movements;
    v_kind   text;
    v_result text;
BEGIN
    IF p_event IS NULL OR p_event NOT IN (
        'waiting', 'paid', 'finished', 'failed', 'closed', 'refund_partial', 'refund_full', 'refund_failed', 'refund_undelivered',
        'dispute_opened', 'dispute_won', 'dispute_lost', 'fraud_warning')
    THEN
        RAISE EXCEPTION 'p_event is not one of the events of a notification' USING ERRCODE = 'IK101';
    END IF;

    -- The event is its key: what differs between two deliveries (times,
    -- signatures) is no part of it.
    v_claim := guard.claim(p_scope => p_scope, p_key => p_event_key, p_request_path => 'POST /webhooks/' || p_provider,
                           p_request_hash => sha256(convert_to(p_event_key, 'UTF8')), p_ttl => p_ttl);
    IF v_claim.outcome = 'replay' THEN
        RETURN 'duplicate';
    ELSIF v_claim.outcome <> 'claimed' THEN
        RETURN v_claim.outcome;
    END IF;

    -- Our number finds the charge; before there were any, it was the order's.
    SELECT m.* INTO v_charge
      FROM payments.movements AS m
     WHERE m.provider = p_provider AND m.number = coalesce(p_number, p_order_id) AND m.kind = 'charge';
    SELECT * INTO v_order
      FROM payments.orders AS o
     WHERE o.order_id = coalesce(v_charge.order_id, p_order_id, p_number)
       FOR NO KEY UPDATE;
    v_charge := payments.charge_of(p_order => v_order, p_provider => p_provider, p_number => p_number, p_trade_no => p_trade_no);
    v_kind := CASE
        WHEN v_charge.movement_id IS NULL AND p_prefix <> '' AND NOT starts_with(coalesce(p_number, p_prefix), p_prefix) THEN 'foreign'
        WHEN v_order.order_id IS NULL THEN 'unknown_order'
        WHEN v_charge.movement_id IS NULL THEN 'unknown_charge'
        WHEN v_charge.number = p_number AND v_charge.movement_id <> p_charge_id THEN 'foreign'
        WHEN p_amount <> v_order.amount OR p_currency <> v_order.currency
            OR p_event = 'paid' AND (p_amount IS NULL OR p_currency IS NULL) THEN 'amount_mismatch'
        -- Without a mark, only the time tells another program's payment under our number.
        WHEN p_event = 'paid' AND p_charge_id IS NULL AND p_paid_at < v_charge.created_at - interval '10 minutes' THEN 'earlier_payment'
    END;

    IF v_kind IS NULL THEN
        IF NOT payments.apply_event(
            p_order => v_order, p_charge => v_charge, p_event => p_event, p_event_key => p_event_key, p_trade_no => p_trade_no,
            p_refund_id => p_refund_id, p_refunded => p_refunded, p_refunded_total => p_refunded_total, p_code => p_code,
            p_give_back => p_give_back, p_respond_by => p_respond_by)
        THEN
            PERFORM guard.release(p_scope => p_scope, p_key => p_event_key, p_fence => v_claim.fence);
            RETURN 'conflict';
        END IF;
        v_result := 'applied';
    ELSIF v_kind = 'foreign' THEN
        v_result := v_kind;
    ELSE
        v_result := 'recorded';
        IF p_event NOT IN ('waiting', 'failed', 'closed') THEN
            -- One case per payment, whoever tells of it.
            PERFORM payments.open_case(
                p_merchant => coalesce(v_order.merchant, ''), p_kind => v_kind, p_order_id => coalesce(v_order.order_id, p_order_id, p_number), p_charge_id => v_charge.movement_id,
                p_event_key => coalesce(CASE p_event WHEN 'paid' THEN p_trade_no END, p_event_key),
                p_detail => jsonb_strip_nulls(jsonb_build_object(
                    'provider', p_provider, 'event', p_event, 'number', p_number, 'trade_no', p_trade_no, 'amount', p_amount,
                    'currency', p_currency, 'code', p_code)));
        END IF;
    END IF;
    -- Nobody gets this response: it leads operator_orders_of from the key to the order.
    PERFORM guard.complete(p_scope => p_scope, p_key => p_event_key, p_fence => v_claim.fence, p_status => 200,
                           p_headers => CASE WHEN v_result <> 'foreign' THEN jsonb_build_object(
                               'order_id', coalesce(v_order.order_id, p_order_id, p_number)) END,
                           p_body => NULL);
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.apply_notification(text, text, text, text, text, bigint, text, text, bigint, bigint, text, interval, text, text, timestamptz, text, boolean, text, timestamptz) IS
'Applies one verified notification, once per p_event_key for p_ttl (30 days: longer than any provider sends it again).
Returns applied; duplicate (was applied before); recorded (not applied, and where money moved put before a person in
payments.cases); foreign (another program''s of the same merchant): acknowledge these. conflict or mismatch: not now, do not
acknowledge. p_event is waiting, paid, finished, failed, closed, refund_partial, refund_full, refund_failed, refund_undelivered,
dispute_opened, dispute_won, dispute_lost or fraud_warning; of the last four p_refund_id is the dispute''s number, p_refunded what the
buyer''s bank took, p_code the reason, and p_respond_by until when the merchant can object.
p_number: ours for the trade; p_order_id where the provider tells it. p_charge_id: the mark that the provider gave back. p_amount and
p_currency are the charge''s as the provider has them, null where it does not tell, which a paid event must; p_refunded is this
refund''s amount, p_refunded_total what was given back in all, in minor units; p_paid_at when it was paid. p_prefix: what all our
numbers begin with. p_give_back as in finish. An error means that nothing happened: do not acknowledge. Raises IK101 for an
unknown event.';
