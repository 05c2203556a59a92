-- Queues a refund that its provider would not accept yet. The refund becomes pending, and the reconciler sends it at
-- the time p_turn.
--
-- The caller has locked the order, and has not sent the refund to the provider.
CREATE OR REPLACE FUNCTION payments.queue_refund(p_refund payments.movements, p_turn timestamptz)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_evidence payments.evidence;
    v_row      payments.movements;
BEGIN
    v_evidence.result := 'queued';
    UPDATE payments.movements AS m
       SET request_state = 'unsent', sent_at = NULL, due_at = p_turn
     WHERE m.merchant = p_refund.merchant AND m.movement_id = p_refund.movement_id
    RETURNING m.* INTO v_row;
    v_row := payments.apply_transition(p_attempt => v_row, p_evidence => v_evidence);
    PERFORM payments.write_journal(p_attempt => v_row, p_event => 'refund_queued');
    PERFORM payments.settle_refund(p_refund => v_row, p_before => 'processing');
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.queue_refund(payments.movements, timestamptz) IS
'Internal: makes a refund that was just started pending and unsent, and returns it.';
