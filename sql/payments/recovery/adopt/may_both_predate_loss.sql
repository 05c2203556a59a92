-- For an order with two payments, reports whether lost commits may include a refund of one of them. Suppose that A
-- (p_paid_by) pays the order, and B (p_charge) looks like the excess payment. The lost commits may have had it the
-- other way around: B paid the order, and A was refunded. If payonce then refunded B, the buyer would get both
-- payments back.
--
-- The result is true if all of the following hold:
--   - A recovery window is open.
--   - Both payments may have been made before the loss.
--   - A was recorded as paid after the loss.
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
