-- Returns what a server needs to look an order up at the providers.
CREATE OR REPLACE FUNCTION payments.plan_lookup(p_merchant text, p_order_id text, p_hold interval DEFAULT NULL, p_prefixes jsonb DEFAULT '{}')
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_window  payments.recovery := payments.get_recovery();
    v_until   timestamptz := v_now + p_hold;
    v_refund  payments.movements;
    v_refunds jsonb := '[]'::jsonb;
    v_paid    boolean;
BEGIN
    IF v_until IS NOT NULL THEN
        UPDATE payments.order_lookups AS l SET due_at = v_until
         WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.unchecked IS NULL AND l.due_at <= v_now;
    END IF;
    FOR v_refund IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND (m.kind = 'refund') IS TRUE AND NOT m.superseded
           AND m.status <> 'succeeded' AND m.origin NOT IN ('automatic', 'manual')
    LOOP
        v_refunds := v_refunds || jsonb_build_object('row', v_refund, 'retries', payments.list_retry_references(
            p_refund => v_refund, p_prefix => coalesce(p_prefixes ->> v_refund.account, '')));
    END LOOP;
    v_paid := payments.was_paid_before_loss(
        p_merchant => p_merchant, p_order_id => p_order_id, p_detected_at => v_window.detected_at);
    RETURN jsonb_build_object(
        'window', v_window,
        'now', v_now,
        'money', (SELECT jsonb_build_object('amount', o.amount, 'currency', o.currency)
                    FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id),
        'unchecked', (SELECT l.unchecked FROM payments.order_lookups AS l
                       WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.detected_at = v_window.detected_at),
        'listed', EXISTS (SELECT 1 FROM payments.order_lookups AS l
                           WHERE l.merchant = p_merchant AND l.order_id = p_order_id AND l.listed_for = v_window.detected_at),
        'explained', v_paid,
        'refunds', v_refunds,
        'charges', (SELECT jsonb_agg(m ORDER BY m.created_at) FROM payments.movements AS m
                     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.kind = 'charge' AND m.origin <> 'external'));
END;
$function$;

COMMENT ON FUNCTION payments.plan_lookup(text, text, interval, jsonb) IS
'The recovery window, the order''s amount, the providers that have not responded yet, the charges that the database has, and the
refunds whose retry may be lost. p_hold keeps the sweep from a first look-up for that long, because the caller makes it.
p_prefixes: {account: the start of its references}.';
