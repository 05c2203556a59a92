-- Lets a client's retry continue the attempt that its key started earlier, if no response was
-- stored for it.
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
    v_result := payments.build_result(p_outcome => 'claimed', p_fence => p_fence, p_attempt => v_row,
                                      p_may_send => payments.may_send(p_order => p_order, p_attempt => v_row));
    v_result.recovered := v_row.status = 'processing';
    IF v_result.recovered THEN
        PERFORM payments.write_journal(p_attempt => v_row, p_event => v_row.kind || '_taken_over');
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.resume_request(payments.orders, payments.movements, bigint, interval) IS
'Internal: the result for a client''s retry of an attempt without a stored response.';
