-- Lists the references that a refund attempt may use, in order of preference. For a second or later attempt, the last
-- reference in the list also serves as the movement_id (see add_refund).
CREATE OR REPLACE FUNCTION payments.list_refund_references(
    p_charge    payments.movements,
    p_refund_id text,
    p_attempt   int,
    p_prefix    text
)
RETURNS text[]
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_derived text := 'rf_' || payments.derive_digits(p_parts => ARRAY[p_charge.merchant, p_charge.order_id, p_refund_id, p_attempt::text]);
BEGIN
    RETURN ARRAY(SELECT r.r FROM unnest(ARRAY[CASE WHEN p_attempt = 1 THEN p_prefix || p_refund_id END, p_prefix || v_derived, v_derived]) AS r
                  WHERE r.r ~ '^[A-Za-z0-9_-]{1,64}$');
END;
$function$;

COMMENT ON FUNCTION payments.list_refund_references(payments.movements, text, int, text) IS
'Internal: the references that a refund attempt may use and that every provider accepts, best first.';
