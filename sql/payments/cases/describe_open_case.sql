-- Returns the result of describe_case_state with one more field, after_loss (may_have_lost_repayment).
CREATE OR REPLACE FUNCTION payments.describe_open_case(p_merchant text, p_case_id bigint, p_version text DEFAULT NULL)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET plan_cache_mode = auto -- With the setting of operator_case_list, every query would be planned for each case.
AS $function$
DECLARE
    v_state  jsonb := payments.describe_case_state(
        p_merchant => p_merchant, p_case_id => p_case_id, p_version => p_version);
    v_case   payments.cases;
    v_charge payments.movements;
BEGIN
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = p_merchant AND c.case_id = p_case_id;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_case.charge_id AND m.kind = 'charge';
    RETURN v_state || jsonb_build_object(
        'after_loss', payments.may_have_lost_repayment(p_charge => v_charge, p_opened_at => v_case.opened_at));
END;
$function$;

COMMENT ON FUNCTION payments.describe_open_case(text, bigint, text) IS
'Internal: the result of describe_case_state. "after_loss" says that a repayment for this case may be among lost commits.';
