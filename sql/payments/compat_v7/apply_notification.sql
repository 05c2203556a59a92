-- apply_webhook as servers of schema versions 3 and 7 call it.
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
AS $function$
DECLARE
    v_refund boolean := starts_with(p_event, 'refund_');
    -- In schema version 3 the reference is the order ID. Stripe's events are found by their PaymentIntent.
    v_number text := coalesce(p_number, CASE WHEN p_provider <> 'stripe' THEN p_order_id END);
    v_effect text;
BEGIN
    v_effect := payments.apply_webhook(
        p_event_key => p_event_key, p_event => p_event, p_prefix => coalesce(p_prefix, ''), p_ttl => p_ttl, p_auto_refund => p_give_back,
        p_evidence => jsonb_build_object(
            'provider', p_provider, 'number', v_number, 'order_id', p_order_id, 'mark', p_charge_id, 'trade_no', p_trade_no,
            'amount', p_amount, 'currency', p_currency, 'paid_at', p_paid_at, 'code', p_code, 'respond_by', p_respond_by,
            CASE WHEN v_refund THEN 'refund_number' ELSE 'dispute_id' END, p_refund_id,
            CASE WHEN v_refund THEN 'refund_amount' ELSE 'dispute_amount' END, p_refunded, 'refunded_total', p_refunded_total));
    IF v_effect = 'foreign' AND v_number IS NULL THEN
        RAISE EXCEPTION 'payonce was upgraded; a new server can match this webhook' USING ERRCODE = '57P03';
    END IF;
    RETURN v_effect;
END;
$function$;

COMMENT ON FUNCTION payments.apply_notification(text, text, text, text, text, bigint, text, text, bigint, bigint, text, interval, text, text, timestamptz, text, boolean, text, timestamptz) IS
'Of schema version 7, for its servers during an upgrade.';
