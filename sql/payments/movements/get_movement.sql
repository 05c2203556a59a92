-- Returns a charge or a refund in its present state, but only to its own merchant.
CREATE OR REPLACE FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id AND (m.kind = p_kind) IS TRUE;
    IF NOT FOUND AND p_kind = 'refund' AND starts_with(p_movement_id, 'rf_') THEN
        -- When a provider reports a full refund without a reference, add_external_refund derives the refund's ID from
        -- the charge's ID: the refund of ch_123 is rf_123. adopt_refund may change the refund's ID later. The merchant
        -- may still ask for rf_123, so find the refund through its charge.
        SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = 'ch_' || substr(p_movement_id, 4);
        SELECT * INTO v_row
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = v_charge.order_id AND m.of_id = v_charge.movement_id
           AND (m.kind = 'refund') IS TRUE
           AND m.amount = v_charge.amount AND m.status = 'succeeded'
         LIMIT 1;
    END IF;
    IF v_row.superseded THEN
        SELECT * INTO STRICT v_row
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = v_row.order_id AND NOT m.superseded
           AND coalesce(m.retry_of, m.movement_id) = coalesce(v_row.retry_of, v_row.movement_id);
    END IF;
    IF payments.may_have_lost_retry(p_refund => v_row) THEN
        v_row.status := 'in_doubt';
    END IF;
    IF current_setting('synchronous_standby_names') <> '' AND v_row.status IN ('succeeded', 'failed') THEN -- Waits for the standby, as guard.claim does.
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN payments.build_result(p_outcome => NULL, p_attempt => v_row);
END;
$function$;

COMMENT ON FUNCTION payments.get_movement(text, text, text) IS
'The charge, or the attempt that represents the refund; movement is null if it does not exist or belongs to another merchant.
A failed refund reads in_doubt while may_have_lost_retry holds.';
