-- Returns the client's refund ID, or derives one if the request has none. So a key makes one refund of an order and
-- amount, even after it has expired.
CREATE OR REPLACE FUNCTION payments.derive_refund_id(p_order_id text, p_request payments.movements)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN coalesce(p_request.movement_id, 'rf_' || payments.derive_digits(
        p_parts => ARRAY[p_request.merchant, p_order_id, p_request.idempotency_key, p_request.amount::text, '0']));
END;
$function$;

COMMENT ON FUNCTION payments.derive_refund_id(text, payments.movements) IS
'Internal: the client''s refund ID, or one that a repeat of the request derives again.';
