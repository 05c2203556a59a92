-- The state machine: moves one charge, refund or dispute, and all that follows from
-- it. Nothing moves backward, so that events may come late, twice and in any order;
-- but a refund that was made may come back. Returns the movement as it then is.
--
-- Locks: the movement, stock. The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.advance(
    p_order_id      text,
    p_movement_id   text,
    p_status        text,
    p_failure_kind  text DEFAULT NULL,
    p_trade_no      text DEFAULT NULL,
    p_next_action   jsonb DEFAULT NULL,
    p_code          text DEFAULT NULL,
    p_message       text DEFAULT NULL,
    p_payable_until timestamptz DEFAULT NULL,
    p_give_back     boolean DEFAULT false,
    p_completes     boolean DEFAULT true
)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_old payments.movements;
    v_row payments.movements;
    v_due timestamptz;
BEGIN
    SELECT * INTO STRICT v_old
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id
       FOR NO KEY UPDATE;
    -- Success outranks failure: a provider that reports a payment is right even
    -- after it reported a refusal.
    IF NOT (CASE v_old.status
        WHEN 'pending' THEN p_status IN ('succeeded', 'failed') AND p_failure_kind IS DISTINCT FROM 'unsent'
        WHEN 'failed' THEN p_status = 'succeeded' AND v_old.failure_kind <> 'returned'
        WHEN 'succeeded' THEN p_status = 'failed' AND p_failure_kind = 'returned' AND v_old.kind <> 'charge'
        ELSE true
    END) THEN
        IF v_old.status = p_status THEN
            -- A notification that was faster knows less of how the buyer goes on.
            UPDATE payments.movements AS m
               SET trade_no = coalesce(m.trade_no, p_trade_no),
                   next_action = CASE m.next_action WHEN '{}' THEN coalesce(p_next_action, '{}') ELSE m.next_action END,
                   payable_until = coalesce(p_payable_until, m.payable_until)
             WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id
            RETURNING m.* INTO v_old;
        END IF;
        RETURN v_old;
    END IF;

    v_due := CASE WHEN p_status = 'pending' THEN v_now + payments.inquiry_wait(p_inquiries => v_old.inquiries, p_pending => true)
                  WHEN p_status = 'in_doubt' THEN v_now + payments.inquiry_wait(p_inquiries => v_old.inquiries, p_pending => false)
                  WHEN NOT p_completes THEN v_old.due_at END;
    UPDATE payments.movements AS m
       SET status = p_status,
           trade_no = coalesce(p_trade_no, m.trade_no),
           next_action = coalesce(p_next_action, m.next_action),
           payable_until = coalesce(p_payable_until, m.payable_until),
           failure_kind = CASE WHEN p_status = 'failed' THEN coalesce(p_failure_kind, 'refused') END,
           failure_code = CASE WHEN p_status IN ('failed', 'in_doubt') THEN p_code END,
           failure_message = CASE WHEN p_status IN ('failed', 'in_doubt') THEN p_message END,
           sent_at = CASE WHEN p_status = 'in_doubt' THEN m.sent_at ELSE '-infinity' END,
           due_at = v_due,
           updated_at = v_now
     WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id
    RETURNING m.* INTO v_row;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES ((SELECT x.merchant FROM payments.orders AS x WHERE x.order_id = p_order_id), p_order_id, coalesce(v_row.of_id, p_movement_id),
            v_row.kind || '_' || CASE WHEN v_row.failure_kind = 'unsent' THEN 'released' ELSE p_status END,
            payments.detail(p_movement => v_row, p_more => jsonb_build_object(
                'trade_no', p_trade_no, CASE WHEN p_status = 'in_doubt' THEN 'code' ELSE 'failure_code' END, p_code)), v_now);

    IF v_row.kind = 'charge' AND p_status = 'succeeded' THEN
        PERFORM payments.charge_paid(p_charge => v_row, p_give_back => p_give_back);
    ELSIF v_row.kind = 'charge' AND p_status = 'failed' THEN
        PERFORM payments.charge_failed(p_charge => v_row);
    ELSIF v_row.kind = 'refund' AND p_status IN ('succeeded', 'failed') THEN
        PERFORM payments.refund_ended(p_refund => v_row, p_before => v_old.status);
    END IF;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.advance(text, text, text, text, text, jsonb, text, text, timestamptz, boolean, boolean) IS
'Internal: the only function that moves a charge, a refund or a dispute in a way that touches others; finish has a short form
of it. p_status: pending, succeeded, failed or in_doubt. p_completes: its key, if it has one, is ended in the same transaction;
otherwise a reconciler looks after it.';
