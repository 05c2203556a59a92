-- Returns when a charge should be closed at its provider. That is immediately if the order is cancelled, or if this
-- charge is no longer the order's open charge. Otherwise it is the earlier of these times:
--   - The order's expiry.
--   - The charge's own expiry plus 10 minutes (psp.CloseGrace), which allow for clock skew and for a buyer who is in
--     the middle of paying. The 10 minutes are not added while the provider is debiting the buyer.
CREATE OR REPLACE FUNCTION payments.closes_at(p_order payments.orders, p_charge payments.movements)
RETURNS timestamptz
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_order.order_id IS NOT NULL AND (p_order.open_charge_id IS DISTINCT FROM p_charge.movement_id OR p_order.cancelled_at IS NOT NULL) THEN
        RETURN '-infinity'::timestamptz;
    END IF;
    RETURN least(p_order.expires_at, p_charge.payable_until + CASE WHEN p_charge.debiting THEN interval '0' ELSE interval '10 minutes' END, 'infinity');
END;
$function$;

COMMENT ON FUNCTION payments.closes_at(payments.orders, payments.movements) IS
'Internal: from when a charge should be closed at its provider. Without p_order: by the charge''s own lifetime alone.';
