-- Reports whether a failed refund may have a retry whose record was lost. If so, the shop must not see the failure, or
-- it would refund again under a new ID. The result stays true until two things have happened: the in-flight window of
-- a lost retry has passed, and the order has been looked up at the provider. This function also queues the order for
-- that look-up.
CREATE OR REPLACE FUNCTION payments.may_have_lost_retry(p_refund payments.movements)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_charge payments.movements;
    v_loss   record;
BEGIN
    IF (p_refund.kind = 'refund' AND p_refund.status = 'failed') IS NOT TRUE THEN
        RETURN false;
    END IF;
    SELECT * INTO STRICT v_charge FROM payments.movements AS m WHERE m.merchant = p_refund.merchant AND m.movement_id = p_refund.of_id;
    v_loss := payments.weigh_loss(p_charge => v_charge, p_refund => NULL);
    IF v_loss.in_flight_until IS NULL THEN
        RETURN false;
    END IF;
    RETURN payments.needs_lookup(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id, p_provider => p_refund.provider)
           OR v_loss.in_flight_until > clock_timestamp();
END;
$function$;

COMMENT ON FUNCTION payments.may_have_lost_retry(payments.movements) IS
'Internal: whether the API must show this failed refund as in doubt.';
