-- Ends a holder's work without a verdict of the provider. What a notification has
-- decided meanwhile stays as it is.
--
-- Locks: the key, the order, the movement, stock. A stale fence changes nothing.
CREATE OR REPLACE FUNCTION payments.leave(
    p_scope       text,
    p_key         text,
    p_fence       bigint,
    p_order_id    text,
    p_movement_id text,
    p_how         text,
    p_code        text,
    p_message     text,
    p_answered    boolean DEFAULT false
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_row payments.movements;
BEGIN
    IF p_how IS NULL OR p_how NOT IN ('unsent', 'in_doubt') THEN
        RAISE EXCEPTION 'p_how must be unsent or in_doubt' USING ERRCODE = 'IK101';
    END IF;
    IF NOT guard.hold(p_scope => p_scope, p_key => p_key, p_fence => p_fence) THEN
        RETURN false;
    END IF;
    PERFORM FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    SELECT * INTO STRICT v_row FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
    IF v_row.status = 'processing' THEN
        v_row := payments.advance(
            p_order_id => p_order_id, p_movement_id => p_movement_id,
            p_status => CASE WHEN p_how = 'unsent' THEN 'failed' ELSE 'in_doubt' END,
            p_failure_kind => CASE WHEN p_how = 'unsent' THEN 'unsent' END, p_code => p_code, p_message => p_message);
        IF p_answered AND p_how = 'in_doubt' THEN
            UPDATE payments.movements AS m SET sent_at = '-infinity' WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
        END IF;
    END IF;
    IF p_how = 'unsent' AND v_row.failure_kind = 'unsent' THEN
        RETURN guard.release(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    END IF;
    -- Where a notification was faster, the next request is told what it said.
    PERFORM guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    RETURN p_how = 'in_doubt';
END;
$function$;

COMMENT ON FUNCTION payments.leave(text, text, bigint, text, text, text, text, text, boolean) IS
'For a charge or refund whose end its holder does not know. p_how: unsent, the money surely did not move and the key is free;
in_doubt, the key stays and the next equal request asks first. p_answered: the provider did answer the request to move the
money, so that nothing of it is on its way. False: another holder has taken over, or a notification has decided it.';
