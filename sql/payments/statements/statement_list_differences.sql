-- Lists each discrepancy together with how an operator resolved its case. If the discrepancy has no case of its own,
-- the case that covers its whole day is used.
CREATE OR REPLACE FUNCTION payments.statement_list_differences(p_first date, p_last date, p_account text)
RETURNS TABLE (
    line        payments.statement_lines,
    resolved_by text,
    reason      text
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_line payments.statement_lines;
    v_case payments.cases;
BEGIN
    FOR v_line IN
        SELECT * FROM payments.statement_open(p_first => p_first, p_last => p_last, p_limit => NULL) AS l
         WHERE l.account = coalesce(p_account, l.account)
    LOOP
        v_case := payments.statement_find_case(
            p_account => v_line.account, p_kind => v_line.difference, p_order_id => v_line.order_id,
            p_event_key => coalesce(v_line.case_key, v_line.line_id)::text);
        IF v_case.case_id IS NULL OR v_case.resolved_at IS NOT NULL AND v_case.resolved_by IS NULL THEN
            v_case := payments.statement_find_case(
                p_account => v_line.account, p_kind => v_line.difference, p_order_id => v_line.provider,
                p_event_key => to_char(v_line.day, 'YYYY-MM-DD'));
        END IF;
        RETURN QUERY SELECT v_line, v_case.resolved_by, CASE WHEN v_case.resolved_by IS NOT NULL THEN v_case.reason END;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.statement_list_differences IS
'For operators: all differences of a period with their resolutions. A null p_account means all accounts.';
