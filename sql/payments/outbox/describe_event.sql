-- Returns an outbox row as JSON, and adds the facts that are looked up at delivery time: the order's metadata, the
-- attempt number of a refund, and the resolution or current state of a case.
CREATE OR REPLACE FUNCTION payments.describe_event(p_event payments.outbox)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_payload jsonb := p_event.snapshot;
    v_status  text := p_event.order_status;
    v_order   payments.orders;
    v_retry   payments.movements;
    v_as_of   timestamptz := p_event.created_at;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_event.merchant AND o.order_id = p_event.order_id;
    IF v_payload IS NULL THEN
        v_payload := payments.build_payload(p_merchant => p_event.merchant, p_order_id => p_event.order_id, p_kind => p_event.kind,
                                            p_reference => p_event.reference);
        v_status := CASE p_event.kind WHEN 'order_confirmation' THEN 'paid' WHEN 'order_closed' THEN 'closed' ELSE v_order.status END;
    END IF;
    IF p_event.kind = 'case_opened' THEN
        v_payload := v_payload || jsonb_build_object('resolved_at', (
            SELECT c.resolved_at FROM payments.cases AS c WHERE c.merchant = p_event.merchant AND c.case_id = (v_payload ->> 'case_id')::bigint));
        IF v_payload ->> 'resolved_at' IS NULL AND (v_order.order_id IS NOT NULL OR v_payload ? 'charge_id') THEN
            v_payload := v_payload || jsonb_build_object('state', payments.describe_open_case(
                p_merchant => p_event.merchant, p_case_id => (v_payload ->> 'case_id')::bigint, p_version => ''));
        END IF;
        IF v_payload ->> 'kind' = 'refunded_at_provider' AND v_status = 'paid' THEN
            -- This event announces a case about a refund at the provider. It was created before the refund was stored,
            -- so it still shows the order as "paid". But the shop may already have been told "refunded", by an event
            -- that the database has since lost.
            --
            -- A shop keeps the order status of the event with the highest sequence number, which comes from the
            -- timestamp as_of. So backdate as_of, to keep "paid" from overwriting "refunded". Use the time just after
            -- the order's previous stored event, but not before the charge began.
            SELECT least(v_as_of, greatest(max(e.created_at) + interval '1 microsecond', (
                       SELECT m.created_at FROM payments.movements AS m WHERE m.merchant = p_event.merchant AND m.movement_id = v_order.paid_charge_id)))
              INTO v_as_of
              FROM payments.outbox AS e
             WHERE e.merchant = p_event.merchant AND e.order_id = p_event.order_id AND e.created_at < p_event.created_at;
        END IF;
    ELSIF p_event.kind IN ('refund_notice', 'refund_failed', 'duplicate_refund_failed') THEN
        SELECT * INTO v_retry
          FROM payments.movements AS m WHERE m.merchant = p_event.merchant AND m.movement_id = p_event.reference AND m.retry_of IS NOT NULL;
    END IF;
    RETURN to_jsonb(p_event) || jsonb_build_object(
        'snapshot', v_payload, 'order_status', v_status, 'as_of', v_as_of,
        'metadata', v_order.metadata, 'listed', coalesce(v_order.listed, p_event.merchant <> ''),
        'retry_of', v_retry.retry_of, 'refund_attempt', coalesce(v_retry.attempt, 1));
END;
$function$;

COMMENT ON FUNCTION payments.describe_event(payments.outbox) IS
'Internal: an outbox row as JSON, with everything that its webhook needs.';
