-- Decides whether the reconciler may send an unresolved refund on its own, without waiting for the client to retry.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.may_resend_refund(p_refund payments.movements)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_max_sends CONSTANT int := 36; -- With the waits of schedule_query, this many claims take about a day.
BEGIN
    IF p_refund.spent OR p_refund.inquiries >= c_max_sends OR p_refund.origin NOT IN ('client', 'automatic') THEN
        RETURN false;
    END IF;
    RETURN NOT (payments.weigh_loss(p_charge => NULL, p_refund => p_refund)).needs_client
        AND payments.is_refund_covered(p_refund => p_refund);
END;
$function$;

COMMENT ON FUNCTION payments.may_resend_refund(payments.movements) IS
'Internal: whether the reconciler may send this refund, or send it again. Otherwise it only queries the provider.';
