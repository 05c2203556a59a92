-- Takes a refund out of the queue, so that the reconciler never sends it. The reconciler still queries the provider
-- once, at the planned time, in case the refund was sent and the database lost that record. No refund_failed event is
-- sent, because the shop would react by retrying the refund.
--
-- The caller has locked the order, and stores the attempt that replaces this one.
CREATE OR REPLACE FUNCTION payments.withdraw_queued_refund(p_refund payments.movements)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_evidence payments.evidence;
    v_row      payments.movements;
BEGIN
    v_evidence.result := 'dequeued';
    v_row := payments.apply_transition(p_attempt => p_refund, p_evidence => v_evidence);
    v_evidence.result := 'not_applied';
    v_row := payments.apply_transition(p_attempt => v_row, p_evidence => v_evidence);
    UPDATE payments.movements AS m
       SET request_state = 'settled', rechecks = 1
     WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
END;
$function$;

COMMENT ON FUNCTION payments.withdraw_queued_refund(payments.movements) IS
'Internal: fails a refund that queue_refund has queued, as unsent.';
