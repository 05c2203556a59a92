-- Reports whether a failed refund may have been retried in commits that were lost. If so, the shop must not see the
-- failure, or it would refund again under a new ID.
--
-- The result is true as long as such a retry could still be on its way to the provider, or the order still needs its
-- look-up there. As a side effect, needs_lookup queues that look-up.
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
