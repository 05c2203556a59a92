-- Matches a day's funds report with its payments report, and stores the lines that are left over.
--
-- Lines cannot be compared one by one, because a funds report may list a fee as a separate line, or may not say which
-- refund a line is about. So the function compares the totals of two groups (items) for each payment:
--   - the payment and its fee;
--   - the payment's refunds and the fees that they return.
-- If a funds line has only a refund's ID, the payment's ID is taken from the payments report.
--
-- The query uses window functions, because a join can take quadratic time while the planner has no statistics for
-- newly imported lines.
CREATE OR REPLACE FUNCTION payments.statement_match_funds(p_provider text, p_account text, p_day date)
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    -- One cent, in the unit in which fees are stored. A test checks that every funds report is in
    -- a currency with cents.
    c_cent CONSTANT int := 1000;
BEGIN
    WITH moved AS (
        SELECT l.line_id, l.mirrored AS funds, l.kind, l.at, l.number, l.trade_no, l.refund_no, l.fee_in AS currency, f.fee,
               l.kind = 'refund' OR l.kind = 'fee' AND l.amount > 0 AS refund,
               CASE WHEN l.mirrored THEN l.settled ELSE f.fee - l.settled END AS amount
          FROM payments.statement_lines AS l, LATERAL (SELECT round(l.fee::numeric / c_cent)::bigint) AS f (fee)
         WHERE l.day = p_day AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.settled IS NOT NULL
           AND (l.mirrored OR l.balance IS NULL)
    ), linked AS (
        SELECT m.*, m.trade_no AS payment FROM moved AS m WHERE NOT m.refund
        UNION ALL
        SELECT m.*, coalesce(CASE WHEN m.funds THEN max(m.trade_no) FILTER (WHERE NOT m.funds) OVER same END, m.trade_no)
          FROM moved AS m
         WHERE m.refund
        WINDOW same AS (PARTITION BY coalesce(nullif(m.refund_no, ''), m.number))
    ), summed AS (
        SELECT k.*, sum(k.amount) OVER item AS total, sum(k.amount) FILTER (WHERE k.kind <> 'fee') OVER item AS without_fees
          FROM linked AS k
        WINDOW item AS (PARTITION BY k.payment COLLATE "C", k.refund, k.currency COLLATE "C")
    )
    INSERT INTO payments.statement_leftovers (
        day, provider, account, line_id, state, funds, refund, kind, at, number, trade_no, refund_no, currency, amount, fee)
    SELECT p_day, p_provider, p_account, s.line_id, 'in_transit', s.funds, s.refund, s.kind, s.at, s.number, s.trade_no, s.refund_no,
           s.currency, s.amount, s.fee
      FROM summed AS s
     WHERE s.total <> 0 AND (s.kind = 'fee' OR s.without_fees <> 0);

    RETURN (SELECT coalesce(sum(l.fee - round(l.fee::numeric / c_cent) * c_cent), 0)::bigint
              FROM payments.statement_lines AS l
             WHERE l.day = p_day AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.fee % c_cent <> 0);
END;
$function$;

COMMENT ON FUNCTION payments.statement_match_funds IS
'Internal: stores the leftovers of a day for statement_judge_leftovers. Returns what rounding its fees to cents took from them.';
