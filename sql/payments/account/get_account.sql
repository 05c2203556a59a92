-- Returns the account of a payment that is known by its ID.
CREATE OR REPLACE FUNCTION payments.get_account(p_merchant text, p_charge_id text)
RETURNS payments.payment_account
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_order  payments.orders;
    v_charge payments.movements;
BEGIN
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_charge_id;
    IF (v_charge.kind = 'charge' AND v_charge.status = 'succeeded') IS NOT TRUE THEN
        RETURN NULL;
    END IF;
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = v_charge.order_id;
    RETURN payments.describe_payment(p_order => v_order, p_charge => v_charge);
END;
$function$;

COMMENT ON FUNCTION payments.get_account(text, text) IS
'Internal: the result of describe_payment; null unless the ID names a succeeded charge.';
