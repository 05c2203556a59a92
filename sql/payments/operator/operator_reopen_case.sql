-- Undoes the write-off of a resolved case. The money is then owed or held again, which opens a new case. The old case
-- stays on record.
--
-- Locks: the order, then the case.
CREATE OR REPLACE FUNCTION payments.operator_reopen_case(p_case_id bigint, p_actor text, p_reason text)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_case payments.cases;
BEGIN
    PERFORM payments.require_operator(p_actor => p_actor, p_reason => p_reason);
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.case_id = p_case_id;
    IF NOT FOUND THEN
        RETURN 'gone';
    END IF;
    PERFORM payments.lock_order(p_merchant => v_case.merchant, p_order_id => v_case.order_id);
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = v_case.merchant AND c.case_id = p_case_id;
    IF v_case.written_off IS NULL THEN
        -- Waits for the standby, as guard.claim does.
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> '';
        RETURN 'unchanged';
    END IF;
    PERFORM payments.change_write_off(p_case => v_case, p_amount => 0);
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (v_case.merchant, v_case.order_id, v_case.charge_id, 'operator_reopen_case',
            jsonb_build_object('case_id', p_case_id, 'kind', v_case.kind, 'actor', btrim(p_actor),
                               'reason', btrim(p_reason), 'amount', v_case.written_off), clock_timestamp());
    PERFORM payments.settle_payments(p_merchant => v_case.merchant, p_order_id => v_case.order_id);
    RETURN 'reopened';
END;
$function$;

COMMENT ON FUNCTION payments.operator_reopen_case(bigint, text, text) IS
'For operators: undoes a write-off, journalled as operator_reopen_case. Returns reopened; unchanged, if the case has no
write-off; or gone, if there is no such case. Raises IK014 for arguments out of range.';
