-- Builds the movement_result that the charge and refund functions return.
CREATE OR REPLACE FUNCTION payments.build_result(
    p_outcome  text,
    p_attempt  payments.movements,
    p_fence    bigint DEFAULT NULL,
    p_may_send boolean DEFAULT true
)
RETURNS payments.movement_result
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_result payments.movement_result;
    v_charge payments.movements;
BEGIN
    v_result.outcome := p_outcome;
    v_result.fence := p_fence;
    v_result.recovered := false;
    v_result.may_send := p_may_send;
    v_result.movement := p_attempt;
    IF p_attempt.of_id IS NOT NULL THEN
        SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_attempt.merchant AND m.movement_id = p_attempt.of_id;
        -- A held payment has no reference of ours, so its refund names the one that the provider reported.
        v_charge.number := coalesce(v_charge.number, v_charge.reported_number);
        v_result.payment := v_charge;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.build_result(text, payments.movements, bigint, boolean) IS
'Internal: an outcome with its attempt and, for a refund, the charge.';
