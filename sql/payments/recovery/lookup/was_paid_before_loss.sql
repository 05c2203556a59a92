-- Reports whether the database has a payment that explains why an operator lists an order as paid: one that was
-- recorded before the loss was detected, or that recovery has restored. Any other may be the buyer's second payment.
CREATE OR REPLACE FUNCTION payments.was_paid_before_loss(p_merchant text, p_order_id text, p_detected_at timestamptz)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN EXISTS (
        SELECT 1 FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = p_order_id
           AND (m.kind = 'charge' AND m.status = 'succeeded' AND m.held IS NULL
                AND (m.origin = 'adopted' OR m.updated_at < coalesce(p_detected_at, 'infinity'))) IS TRUE);
END;
$function$;

COMMENT ON FUNCTION payments.was_paid_before_loss(text, text, timestamptz) IS
'Internal: whether a listed order needs no long search for a lost payment. p_detected_at: null if no window is open.';
