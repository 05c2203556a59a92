-- Reports whether both payments of an order may have been made before the loss of an open recovery window, while the
-- order was credited after it. The lost commits may then have treated the other payment as the excess, and refunded it.
CREATE OR REPLACE FUNCTION payments.may_both_predate_loss(p_charge payments.movements, p_paid_by payments.movements, p_paid_at timestamptz)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_skew CONSTANT interval := interval '10 seconds';
BEGIN
    RETURN EXISTS (
        SELECT 1 FROM payments.recoveries AS r
         WHERE r.ended_at IS NULL AND p_paid_by.created_at < r.detected_at AND greatest(p_charge.created_at, p_paid_at - c_skew) < r.detected_at
           AND p_paid_by.updated_at >= r.detected_at);
END;
$function$;

COMMENT ON FUNCTION payments.may_both_predate_loss(payments.movements, payments.movements, timestamptz) IS
'Internal: whether a refund of p_charge or p_paid_by may be among lost commits. p_paid_at: when p_charge was paid, by the provider''s clock.';
