-- Raises an error that names the invalid value of an order. Callers first test all values in one expression, and call this
-- function only if that fails, so a valid order costs no extra call.
CREATE OR REPLACE FUNCTION payments.check_order(p_order_id text, p_amount bigint, p_currency text)
RETURNS void
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_order_id IS NULL OR char_length(p_order_id) NOT BETWEEN 1 AND 64 THEN
        RAISE EXCEPTION 'p_order_id must have 1 to 64 characters' USING ERRCODE = 'IK101';
    END IF;
    IF p_amount IS NULL OR p_amount < 1 THEN
        RAISE EXCEPTION 'p_amount must be above 0' USING ERRCODE = 'IK101';
    END IF;
    IF p_currency IS NULL OR p_currency !~ '^[A-Z]{3}$' THEN
        RAISE EXCEPTION 'p_currency must be an ISO 4217 code' USING ERRCODE = 'IK101';
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.check_order(text, bigint, text) IS
'Internal: raises IK101 for an order ID, amount or currency that no order can have.';
