-- Continues what a key started before and never stored a response for.
--
-- The caller holds the key and has locked the order.
CREATE OR REPLACE FUNCTION payments.resume_request(
    p_order   payments.orders,
    p_attempt payments.movements,
    p_fence   bigint,
    p_lease   interval
)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_row    payments.movements;
    v_result payments.movement_result;
BEGIN
    v_row := payments.resume_movement(p_attempt => p_attempt, p_fence => p_fence, p_lease => p_lease, p_request => NULL);
    v_result := payments.build_result(p_outcome => 'claimed', p_fence => p_fence, p_attempt => v_row);
    v_result.recovered := v_row.status = 'processing';
    v_result.quiet := NOT v_row.spent AND (v_row.kind = 'refund' OR payments.closes_at(p_order => p_order, p_charge => v_row) > clock_timestamp());
    IF v_result.recovered AND v_result.quiet AND v_row.kind = 'charge' THEN
        -- The buyer may have started a bank debit on an earlier page since.
        PERFORM 1 FROM payments.movements AS m WHERE m.merchant = v_row.merchant AND m.order_id = v_row.order_id AND m.status = 'pending' AND m.debiting;
        v_result.quiet := NOT FOUND;
    END IF;
    IF v_result.recovered THEN
        PERFORM payments.write_journal(p_attempt => v_row, p_event => v_row.kind || '_taken_over');
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.resume_request(payments.orders, payments.movements, bigint, interval) IS
'Internal: the result for a client''s retry of an attempt without a stored response.';
