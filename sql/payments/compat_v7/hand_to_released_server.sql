-- A released server may make a first attempt on the shared account. Anything that needs today's
-- rules is rolled back and gets 503, so that the retry reaches a new server.
CREATE OR REPLACE FUNCTION payments.hand_to_released_server(p_result payments.movement_result)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_row payments.movements := p_result.movement;
BEGIN
    IF p_result.outcome IN ('query_first', 'close_first', 'look_first') OR p_result.outcome = 'claimed'
        AND (p_result.recovered OR v_row.earlier_sent_at IS NOT NULL OR v_row.account <> '' OR v_row.retry_of IS NOT NULL)
    THEN
        RAISE EXCEPTION 'payonce was upgraded; a new server can do this' USING ERRCODE = '57P03';
    END IF;
    -- What this server concludes is not proof.
    IF p_result.outcome = 'claimed' AND v_row.status = 'processing' THEN
        UPDATE payments.movements AS m SET direct = NULL WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
    END IF;
    RETURN p_result;
END;
$function$;

COMMENT ON FUNCTION payments.hand_to_released_server(payments.movement_result) IS
'Internal: for the functions of schema version 7.';
