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
    ELSIF p_refund.origin = 'automatic' THEN
        RETURN true;
    ELSIF (payments.weigh_loss(p_charge => NULL, p_refund => p_refund)).needs_client THEN
        RETURN false;
    END IF;
    -- Since this refund was created, a dispute or a refund outside payonce may have returned the same money. A resend
    -- could then repay the buyer twice.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND m.of_id = p_refund.of_id
        AND (m.origin IN ('external', 'manual') AND m.status <> 'failed' AND m.created_at > p_refund.created_at) IS TRUE;
    RETURN NOT FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_resend_refund(payments.movements) IS
'Internal: whether the reconciler may send this refund, or send it again. Otherwise it only queries the provider.';
