-- Reports whether the database may have lost the refund of one of an order's two payments. Payment A (p_paid_by) is
-- credited to the order, so payment B (p_charge) looks like the one to refund. But before the database lost commits,
-- payonce may have credited B and refunded A. Refunding B would then give the buyer both payments back.
--
-- The result is true if all of the following hold:
--   - A recovery window is open.
--   - A and B may both have been paid before the loss of commits was detected.
--   - payonce recorded A as paid after the loss was detected.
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
