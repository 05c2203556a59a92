-- Takes over an unfinished key for an operator, together with the charge or refund that the key started.
--
-- Locks: the key's row, then the order, then the attempt.
CREATE OR REPLACE FUNCTION payments.operator_take(
    p_scope  text,
    p_key    text,
    p_action text,
    p_actor  text,
    p_reason text,
    p_force  boolean DEFAULT false,
    p_lease  interval DEFAULT '60 seconds'
)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_outcome text;
    v_fence   bigint;
    v_row     payments.movements;
BEGIN
    SELECT t.outcome, t.fence INTO v_outcome, v_fence
      FROM guard.operator_take(p_scope => p_scope, p_key => p_key, p_action => p_action, p_actor => p_actor,
                               p_reason => p_reason, p_force => p_force, p_lease => p_lease) AS t;
    -- Find the attempt by the fencing token of the key's previous claim, which is
    -- one less than the new token.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE v_outcome = 'taken' AND m.merchant = p_scope AND m.idempotency_key = p_key AND m.fence = v_fence - 1
       AND m.due_at BETWEEN '-infinity' AND 'infinity'; -- Without statistics, IS NOT NULL would not use movements_due.
    IF FOUND THEN
        PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_scope AND o.order_id = v_row.order_id FOR NO KEY UPDATE;
        SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.merchant = p_scope AND m.movement_id = v_row.movement_id;
        v_row := payments.resume_movement(p_attempt => v_row, p_fence => v_fence, p_lease => p_lease, p_request => NULL);
        PERFORM payments.write_journal(p_attempt => v_row, p_event => 'operator_' || p_action,
                                       p_detail => jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason)));
    END IF;
    RETURN payments.build_result(p_outcome => v_outcome, p_fence => v_fence, p_attempt => v_row);
END;
$function$;

COMMENT ON FUNCTION payments.operator_take(text, text, text, text, text, boolean, interval) IS
'For operators: as guard.operator_take, and also takes over the charge or refund in movement, to be ended with finish_attempt. Journals
operator_release or operator_resolve with actor and reason. Without a movement, end the key with the guard''s functions.';
