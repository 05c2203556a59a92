-- Returns the facts of a held payment as JSON, for its case and its journal entry.
CREATE OR REPLACE FUNCTION payments.describe_held_payment(p_payment payments.movements)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN jsonb_strip_nulls(jsonb_build_object(
        'provider', p_payment.provider, 'number', p_payment.reported_number, 'trade_no', p_payment.trade_no,
        'amount', CASE WHEN p_payment.amount_unknown IS NOT TRUE THEN p_payment.amount END,
        'currency', nullif(p_payment.currency, 'XXX')));
END;
$function$;

COMMENT ON FUNCTION payments.describe_held_payment(payments.movements) IS
'Internal: what an operator needs to find a held payment at the provider.';
