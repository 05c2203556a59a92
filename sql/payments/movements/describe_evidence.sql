-- Returns the facts of a provider's report as JSON, for the detail of a case.
CREATE OR REPLACE FUNCTION payments.describe_evidence(p_evidence payments.evidence)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN jsonb_strip_nulls(jsonb_build_object(
        'provider', p_evidence.provider, 'number', p_evidence.number, 'trade_no', p_evidence.trade_no,
        'amount', nullif(p_evidence.amount, 0), 'currency', p_evidence.currency, 'code', p_evidence.code));
END;
$function$;

COMMENT ON FUNCTION payments.describe_evidence(payments.evidence) IS
'Internal: what an operator needs to find a reported payment at the provider.';
