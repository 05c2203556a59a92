-- Applies what happened to a charge before its import: the payment, its refunds and its dispute. The shop has dealt
-- with all of these, so it gets no event about them. It hears only of the cases that stay open.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.import_history(
    p_charge   payments.movements,
    p_evidence payments.evidence,
    p_refunds  jsonb
)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_is_new  boolean := p_evidence.result IS NOT NULL;
    v_payment payments.evidence := p_evidence;
    v_charge  payments.movements := p_charge;
    v_refund  jsonb;
    v_before  text[] := ARRAY(SELECT m.movement_id::text FROM payments.movements AS m
                               WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id);
    v_added   text[];
    v_open    text[];
BEGIN
    IF p_refunds <> '[]' THEN -- They say what was refunded, which a status query may not.
        v_payment.refunded := NULL;
        v_payment.refunded_total := NULL;
    END IF;
    IF v_is_new THEN
        v_charge := payments.apply_evidence(
            p_merchant => p_charge.merchant, p_movement_id => p_charge.movement_id, p_evidence => v_payment);
    END IF;
    IF v_charge.status <> 'succeeded' THEN
        RETURN;
    END IF;
    -- Failed refunds go first, so that a refund that replaced one pays its debt.
    FOR v_refund IN
        SELECT r.value FROM jsonb_array_elements(p_refunds) AS r ORDER BY r.value ->> 'event' <> 'refund_failed'
    LOOP
        PERFORM payments.apply_refund_event(p_charge => v_charge, p_event => v_refund ->> 'event',
                                            p_evidence => jsonb_populate_record(NULL::payments.evidence, v_refund));
    END LOOP;
    PERFORM payments.record_refunded_total(p_charge => v_charge, p_total => p_evidence.refunded_total);

    -- A row that the provider has not dated gets the payment's date. With today's, it would count as proof of lost
    -- commits. An open dispute keeps today's, to stay watched.
    v_added := ARRAY(
        SELECT m.movement_id::text FROM payments.movements AS m
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id
           AND (m.of_id = p_charge.movement_id AND m.movement_id <> ALL (v_before)
                AND (m.kind = 'refund' OR m.status <> 'pending')
                OR v_is_new AND m.movement_id = p_charge.movement_id) IS TRUE);
    UPDATE payments.movements AS m
       SET created_at = CASE WHEN m.kind <> 'charge' AND m.paid_at IS NOT NULL THEN m.created_at
                             ELSE p_charge.created_at END,
           updated_at = CASE WHEN m.status = 'pending' THEN m.updated_at
                             ELSE coalesce(m.paid_at, p_charge.created_at) END
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id
       AND (m.movement_id = ANY (v_added)) IS TRUE;
    PERFORM payments.note_late_change(p_merchant => p_charge.merchant, p_order_id => p_charge.order_id,
                                      p_started_at => p_charge.created_at, p_reindex => false);

    v_open := ARRAY(
        SELECT payments.case_message(p_kind => c.kind, p_order_id => c.order_id, p_event_key => c.event_key)
          FROM payments.cases AS c
         WHERE c.merchant = p_charge.merchant AND c.order_id = p_charge.order_id AND (c.resolved_at IS NULL) IS TRUE);
    DELETE FROM payments.outbox AS e
     WHERE e.merchant = p_charge.merchant AND e.order_id = p_charge.order_id
       AND (e.created_at >= v_now AND e.kind <> 'order_closed' AND e.reference <> ALL (v_open)
            AND (v_is_new OR e.reference = ANY (v_added))) IS TRUE;
    INSERT INTO payments.unreviewed_imports (merchant, trade_no, provider, account, number, paid_at)
    VALUES (v_charge.merchant, coalesce(v_charge.trade_no, v_charge.movement_id), v_charge.provider, v_charge.account,
            coalesce(v_charge.number, v_charge.order_id), coalesce(v_charge.paid_at, '-infinity'))
    ON CONFLICT DO NOTHING;
END;
$function$;

COMMENT ON FUNCTION payments.import_history(payments.movements, payments.evidence, jsonb) IS
'Internal: p_evidence is null if the charge was stored before. p_refunds: objects with the fields of payments.evidence
and "event", which is as in apply_webhook.';
