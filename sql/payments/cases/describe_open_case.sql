-- Returns the facts of describe_case_state, plus whether lost commits may hide what an operator already did about the
-- case. No provider can report a bank transfer or a resolved case, so without this the advice would ask for the same
-- money to be paid again. Recovery may also have opened the case again after the loss.
CREATE OR REPLACE FUNCTION payments.describe_open_case(p_merchant text, p_case_id bigint)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_recovery CONSTANT interval := interval '35 days'; -- A statement can reveal a lost payment for this long.
    v_state    jsonb := payments.describe_case_state(p_merchant => p_merchant, p_case_id => p_case_id);
    v_case     payments.cases;
    v_charge   payments.movements;
    v_window   payments.recovery;
BEGIN
    -- Call get_recovery, because an operator may read a case before any server has noticed the loss, or while the
    -- recovery window is provisional, which list_recoveries omits.
    IF current_setting('transaction_read_only') = 'off' THEN -- The console may read from a replica.
        v_window := payments.get_recovery();
    END IF;
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = p_merchant AND c.case_id = p_case_id;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_case.charge_id AND m.kind = 'charge';
    PERFORM 1 FROM payments.list_recoveries() AS r
      WHERE r.verdict IS DISTINCT FROM 'harmless' AND v_case.opened_at < r.detected_at + c_recovery
        AND coalesce(v_charge.created_at < r.ended_at, true);
    RETURN v_state || jsonb_build_object('after_loss', FOUND OR v_window.awaited IS NOT NULL);
END;
$function$;

COMMENT ON FUNCTION payments.describe_open_case(text, bigint) IS
'Internal: the result of describe_case_state. "after_loss" says that a repayment for this case may be among lost commits.';
