-- Derives the ID of an automatic refund from its payment alone. If the refund's row is lost, the same ID can be
-- derived again, so payonce still recognizes the refund.
CREATE OR REPLACE FUNCTION payments.derive_automatic_refund_id(p_charge payments.movements)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN 'rf_' || payments.derive_digits(
        p_parts => ARRAY[p_charge.provider, p_charge.account, coalesce(p_charge.number, p_charge.trade_no)]);
END;
$function$;

COMMENT ON FUNCTION payments.derive_automatic_refund_id(payments.movements) IS
'Internal: the ID and reference of the automatic refund of an excess payment.';
