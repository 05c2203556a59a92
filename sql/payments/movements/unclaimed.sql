-- The answer to a claim that got no key. Where only the answer to the same call was
-- lost, the caller holds the key all the same.
CREATE OR REPLACE FUNCTION payments.unclaimed(
    p_claim       guard.result,
    p_scope       text,
    p_key         text,
    p_order_id    text,
    p_movement_id text,
    p_lease       interval
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    IF p_claim.outcome = 'conflict' AND p_movement_id IS NOT NULL THEN
        -- Only the caller knows the number, so a movement with it, still under its
        -- first claim, is the caller's.
        SELECT * INTO v_row
          FROM payments.movements AS m
         WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id AND m.idempotency_key = p_key
           AND m.status = 'processing';
        -- This write also waits for the standby: no money moves on what only this
        -- server knows.
        IF FOUND AND guard.extend(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence, p_lease => p_lease) THEN
            SELECT * INTO v_charge FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = v_row.of_id;
            RETURN ROW('claimed', v_row.fence, false, NULL, NULL, NULL, NULL, true, NULL, NULL, NULL, v_row, v_charge)::payments.answer;
        END IF;
    END IF;
    RETURN ROW((p_claim).*, NULL, NULL, NULL, NULL, NULL, NULL)::payments.answer;
END;
$function$;

COMMENT ON FUNCTION payments.unclaimed(guard.result, text, text, text, text, interval) IS
'Internal: what begin_charge and begin_refund answer when the key was not claimed. p_movement_id: the answer to the same call was lost.';
