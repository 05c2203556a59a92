-- Returns each discrepancy between a provider's report of account funds and its report of payments. statement_cases
-- opens cases from these rows. The rows have the type of a statement line, but four columns have a special meaning:
--   amount    The amount in the funds report.
--   known     The amount in the payments report.
--   order_id  The discrepancy is not linked to an order, so this holds the provider's name.
--   line_id   Identifies the case. It depends on the size of the discrepancy, so that a resolved case does not hide a
--             later discrepancy of another size.
CREATE OR REPLACE FUNCTION payments.statement_list_funds_differences(p_provider text, p_account text, p_first date, p_last date)
RETURNS SETOF payments.statement_lines
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_line payments.statement_lines;
BEGIN
    v_line.in_force := true;
    v_line.mirrored := true;
    v_line.fee := 0;
    FOR v_line.day, v_line.provider, v_line.account, v_line.order_id, v_line.difference, v_line.kind, v_line.at, v_line.number,
        v_line.trade_no, v_line.refund_no, v_line.currency, v_line.fee_in, v_line.amount, v_line.known, v_line.line_id IN
        SELECT max(o.day), o.provider, o.account, o.provider, o.state, CASE WHEN bool_or(o.refund) THEN 'refund' ELSE max(o.kind) END,
               max(o.at), max(o.number), coalesce(max(o.trade_no) FILTER (WHERE NOT o.funds), max(o.trade_no)), max(o.refund_no),
               o.currency, o.currency, coalesce(sum(o.amount) FILTER (WHERE o.funds), 0)::bigint,
               coalesce(-sum(o.amount) FILTER (WHERE NOT o.funds), 0)::bigint, md5(concat_ws(' ', o.account, o.item, sum(o.amount)))::uuid
          FROM payments.statement_leftovers AS o
         WHERE o.provider = coalesce(p_provider, o.provider) AND o.account = coalesce(p_account, o.account)
           AND o.state <> 'fee' AND o.state <> 'in_transit'
         GROUP BY o.provider, o.account, o.currency, o.item, o.state
        HAVING max(o.day) BETWEEN p_first AND p_last
    LOOP
        RETURN NEXT v_line;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.statement_list_funds_differences IS
'Internal: the differences within the provider''s own reports of a period. A null p_provider or p_account means all.';
