-- A reference that only this installation derives reveals a lost retry of a failed refund. Unless the two are linked, that
-- refund still reads failed, and its merchant would refund again. The retry and the failure may be reported in either order.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.link_lost_retries(p_failed payments.movements, p_prefix text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_lost_attempts CONSTANT int := 20;
    v_id    text := coalesce(p_failed.retry_of, p_failed.movement_id);
    v_retry payments.movements;
BEGIN
    FOR v_retry IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = p_failed.merchant AND m.order_id = p_failed.order_id AND m.of_id = p_failed.of_id AND m.kind = 'refund'
           AND m.origin = 'external' AND m.retry_of IS NULL AND m.amount = p_failed.amount
    LOOP
        FOR v_next IN p_failed.attempt + 1..p_failed.attempt + c_lost_attempts LOOP
            CONTINUE WHEN (v_retry.number = ANY (payments.list_refund_references(
                p_charge => p_failed, p_refund_id => v_id, p_attempt => v_next, p_prefix => p_prefix))) IS NOT TRUE;
            v_retry.attempt := v_next;
            UPDATE payments.movements AS m
               SET retry_of = v_id, attempt = v_retry.attempt
             WHERE m.merchant = v_retry.merchant AND m.movement_id = v_retry.movement_id;
            EXIT;
        END LOOP;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.link_lost_retries(payments.movements, text) IS
'Internal: turns the external refunds that are lost retries of this failed refund into its later attempts.';
