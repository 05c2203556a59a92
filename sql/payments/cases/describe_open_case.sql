-- Returns the result of describe_case_state with one more field, after_loss. It is true if lost commits may hide what
-- an operator has already done about the case, such as repaying the buyer by bank transfer. No provider knows of such
-- a repayment, so recovery cannot restore it, and the usual advice could get the buyer repaid twice.
--
-- after_loss can be true even for a case that was opened after the loss, because recovery may have recreated a lost
-- case. For a payment from before the loss there is no time limit, because its refund can fail at any later time.
CREATE OR REPLACE FUNCTION payments.describe_open_case(p_merchant text, p_case_id bigint)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET plan_cache_mode = auto -- With the setting of operator_case_list, every query would be planned for each case.
AS $function$
DECLARE
    c_recovery CONSTANT interval := interval '35 days'; -- A statement can reveal a lost payment for this long.
    v_state    jsonb := payments.describe_case_state(p_merchant => p_merchant, p_case_id => p_case_id);
    v_case     payments.cases;
    v_charge   payments.movements;
    v_window   payments.recovery;
BEGIN
    -- get_recovery finds two things that list_recoveries, below, would miss:
    --   - A loss of commits that no server has noticed yet.
    --   - A provisional recovery window, in which the servers are still checking whether their commits survived a
    --     crash.
    v_window := CASE WHEN current_setting('transaction_read_only') = 'off' -- The console may read from a replica.
                     THEN payments.get_recovery() END;
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = p_merchant AND c.case_id = p_case_id;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_case.charge_id AND m.kind = 'charge';
    PERFORM 1 FROM payments.list_recoveries() AS r
      WHERE r.verdict IS DISTINCT FROM 'harmless'
        AND (v_charge.created_at < r.detected_at OR v_case.opened_at < r.detected_at + c_recovery)
        AND coalesce(v_charge.created_at < r.ended_at, true);
    RETURN v_state || jsonb_build_object('after_loss', FOUND OR v_window.awaited IS NOT NULL);
END;
$function$;

COMMENT ON FUNCTION payments.describe_open_case(text, bigint) IS
'Internal: the result of describe_case_state. "after_loss" says that a repayment for this case may be among lost commits.';
