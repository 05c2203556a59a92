-- Reports whether a new direct debit could charge the buyer twice, because the record of an earlier debit was lost.
-- The result is true if all of these hold:
--   - A recovery window is open.
--   - The order has an open case about a payment at this provider that is not provably ours. That payment may be the
--     lost debit.
--   - The order already has a stored attempt at this provider, so the new debit would get a new reference. Without a
--     stored attempt, it would get the lost debit's reference, and the provider would refuse the duplicate.
CREATE OR REPLACE FUNCTION payments.may_repeat_lost_debit(p_request payments.movements)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_kinds CONSTANT text[] := payments.list_case_kinds(p_trait => 'unproven');
BEGIN
    IF (payments.get_recovery()).detected_at IS NULL THEN
        RETURN false;
    END IF;
    PERFORM 1 FROM payments.cases AS c
      WHERE c.kind = ANY (c_kinds) AND c.order_id = p_request.order_id
        AND c.merchant IN (p_request.merchant, p_request.account) AND c.resolved_at IS NULL AND c.detail ->> 'provider' = p_request.provider;
    RETURN FOUND AND EXISTS (
        SELECT 1 FROM payments.movements AS m
         WHERE m.merchant = p_request.merchant AND m.order_id = p_request.order_id
           AND (m.provider = p_request.provider AND m.origin <> 'external') IS TRUE);
END;
$function$;

COMMENT ON FUNCTION payments.may_repeat_lost_debit(payments.movements) IS
'Internal: whether the direct debit p_request must wait until the case about an unproven payment of its order is resolved.';
