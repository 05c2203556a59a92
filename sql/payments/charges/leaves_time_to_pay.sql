-- Reports whether an existing charge stays payable long enough to be reused for a new request. This function reads and
-- writes no table.
--   - A QR code or payment link must normally be valid for one more minute.
--   - If the order has less than two minutes left, the link needs to be valid for only half of the order's remaining
--     time, because a new link would not last much longer.
--   - A debit has no link, so any unexpired debit qualifies.
CREATE OR REPLACE FUNCTION payments.leaves_time_to_pay(
    p_charge  payments.movements,
    p_order   payments.orders,
    p_request payments.movements,
    p_now     timestamptz
)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_enough CONSTANT interval := interval '1 minute';
    -- v_expiry is when the order would expire if a new charge started. If the client set the order's expiry, that time
    -- applies. Otherwise the order would expire together with the new charge.
    v_expiry timestamptz := CASE WHEN p_order.explicit_expiry THEN p_order.expires_at ELSE p_request.payable_until END;
    v_needed interval := CASE WHEN p_charge.direct OR p_charge.debiting THEN interval '0' ELSE least(c_enough, (v_expiry - p_now) / 2) END;
BEGIN
    RETURN coalesce(p_charge.payable_until > p_now + v_needed, true);
END;
$function$;

COMMENT ON FUNCTION payments.leaves_time_to_pay(payments.movements, payments.orders, payments.movements, timestamptz) IS
'Internal: whether p_charge can be paid for long enough to serve p_request.';
