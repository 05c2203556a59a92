-- Decides whether a lost request may have refunded this payment, so that the provider must be asked before a refund is sent.
-- That outlasts the recovery window: not every provider lists refunds, and Stripe forgets its idempotency keys.
-- A charge from the window counts too, because it may be a lost one that was stored again.
CREATE OR REPLACE FUNCTION payments.may_have_lost_refund(p_charge payments.movements)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN (SELECT p_charge.created_at < coalesce(r.ended_at, 'infinity') FROM payments.recoveries AS r ORDER BY r.detected_at DESC LIMIT 1) IS TRUE;
END;
$function$;

COMMENT ON FUNCTION payments.may_have_lost_refund(payments.movements) IS
'Internal: whether a refund of this charge needs a status query before its first send. The caller has called get_recovery.';
