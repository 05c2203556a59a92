-- Takes an open key over for a person, together with the charge or refund that
-- it started, and journals who and why.
--
-- Locks, in this order: the key, the order, its charge or refund.
CREATE OR REPLACE FUNCTION payments.operator_take(
    p_scope  text,
    p_key    text,
    p_action text,
    p_actor  text,
    p_reason text,
    p_force  boolean DEFAULT false,
    p_lease  interval DEFAULT '60 seconds'
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now    timestamptz;
    v_result payments.answer;
    v_row    payments.movements;
BEGIN
    v_result.recovered := false;
    SELECT t.outcome, t.fence INTO v_result.outcome, v_result.fence
      FROM guard.operator_take(p_scope => p_scope, p_key => p_key, p_action => p_action, p_actor => p_actor,
                               p_reason => p_reason, p_force => p_force, p_lease => p_lease) AS t;
    IF v_result.outcome <> 'taken' THEN
        RETURN v_result;
    END IF;

    -- The fence before this one is that of the work's last claim.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.due_at IS NOT NULL AND m.merchant = p_scope AND m.idempotency_key = p_key AND m.fence = v_result.fence - 1;
    IF NOT FOUND THEN
        RETURN v_result;
    END IF;
    PERFORM FROM payments.orders AS o WHERE o.order_id = v_row.order_id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    UPDATE payments.movements AS m
       SET status = CASE m.status WHEN 'in_doubt' THEN 'processing' ELSE m.status END,
           fence = v_result.fence, due_at = v_now + p_lease, updated_at = v_now
     WHERE m.order_id = v_row.order_id AND m.movement_id = v_row.movement_id
    RETURNING m.* INTO v_row;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (v_row.merchant, v_row.order_id, coalesce(v_row.of_id, v_row.movement_id), 'operator_' || p_action,
            payments.detail(p_movement => v_row, p_more => jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason))), v_now);
    v_result.movement := v_row;
    SELECT m INTO v_result.charge FROM payments.movements AS m WHERE m.order_id = v_row.order_id AND m.movement_id = v_row.of_id;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.operator_take(text, text, text, text, text, boolean, interval) IS
'For operators: as guard.operator_take, and takes over what the key started too: the charge or the refund in movement, to be ended
with finish or leave and this fence. Journalled as operator_release or operator_resolve with actor and reason. No movement: the
key is of other work, end it with guard''s functions.';
