-- Compares the refunded total that a provider reports for a payment with the known pending and succeeded refunds.
-- A refund that waits in the queue has not been sent, so it is no part of that total.
-- Any surplus is stored as a refund made outside payonce, unless an unresolved refund of ours could explain it.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.record_refunded_total(
    p_charge payments.movements,
    p_total  bigint,
    p_number text DEFAULT NULL,
    p_at     timestamptz DEFAULT NULL
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_amount   bigint;
    v_unclear  boolean;
    v_evidence payments.evidence;
    v_row      payments.movements;
BEGIN
    IF p_total IS NULL THEN
        RETURN false;
    END IF;
    SELECT least(p_total, p_charge.amount) - coalesce(sum(m.amount) FILTER (WHERE m.status IN ('pending', 'succeeded')), 0)::bigint,
           bool_or(m.status IN ('processing', 'in_doubt'))
      INTO v_amount, v_unclear
      FROM payments.movements AS m
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND (m.kind = 'refund') IS TRUE
       AND m.of_id = p_charge.movement_id
       AND m.origin <> 'manual' AND (m.request_state <> 'unsent' OR m.status = 'succeeded');
    IF v_amount <= 0 THEN
        RETURN true;
    ELSIF v_unclear THEN
        RETURN false;
    END IF;
    v_row := payments.add_external_refund(
        p_charge => p_charge, p_number => p_number, p_trade_no => NULL, p_amount => v_amount, p_at => p_at);
    IF p_total >= p_charge.amount THEN
        -- v_amount may be the sum of several refunds, but the webhook gave the provider's ID of the latest one only.
        -- Clear that ID, so that the row can match any of those refunds on a statement.
        UPDATE payments.movements AS m SET trade_no = NULL WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
    END IF;
    v_evidence.result := 'succeeded';
    v_row := payments.apply_transition(p_attempt => v_row, p_evidence => v_evidence);
    PERFORM payments.write_journal(p_attempt => v_row, p_event => 'refund_succeeded',
                                   p_detail => jsonb_build_object('trade_no', v_row.trade_no));
    PERFORM payments.settle_refund(p_refund => v_row, p_before => 'processing');
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.record_refunded_total(payments.movements, bigint, text, timestamptz) IS
'Internal: records the difference as an external refund. False: the total is null, or may include a refund of ours
that has no result yet.';
