-- Gives a charge or refund that its key began before to the key's new holder.
--
-- The caller holds the key and has locked the order.
CREATE OR REPLACE FUNCTION payments.go_on(
    p_movement payments.movements,
    p_fence    bigint,
    p_lease    interval,
    p_quiet    interval
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_quiet  boolean := coalesce(p_movement.sent_at < v_now - p_quiet, true);
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    -- Where it is quiet the caller may send the request again: that is noted before it does.
    UPDATE payments.movements AS m
       SET status = CASE WHEN m.status = 'in_doubt' THEN 'processing' ELSE m.status END, fence = p_fence, due_at = v_now + p_lease,
           sent_at = CASE WHEN v_quiet THEN v_now ELSE m.sent_at END, updated_at = v_now
     WHERE m.order_id = p_movement.order_id AND m.movement_id = p_movement.movement_id
    RETURNING m.* INTO v_row;
    IF v_row.status = 'processing' THEN
        INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
        VALUES (v_row.merchant, v_row.order_id, coalesce(v_row.of_id, v_row.movement_id), v_row.kind || '_taken_over',
                payments.detail(p_movement => v_row), v_now);
    END IF;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.order_id = v_row.order_id AND m.movement_id = v_row.of_id;
    RETURN ROW('claimed', p_fence, v_row.status = 'processing', NULL, NULL, NULL, NULL, v_quiet, NULL, NULL, NULL, v_row, v_charge)::payments.answer;
END;
$function$;

COMMENT ON FUNCTION payments.go_on(payments.movements, bigint, interval, interval) IS
'Internal: the answer to a claim whose key began this charge or refund before and never stored a response.';
