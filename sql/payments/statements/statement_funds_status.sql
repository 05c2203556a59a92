-- Returns the facts that explain a period's balances in the reconciliation report. Each row is one of these facts:
--   matched      The day's payments report and funds report were compared. amount is the effect of rounding the fees.
--   previous     This is the last closing balance before the period.
--   in_transit   A transaction is in the period, but the balance changed outside the period or has not changed yet.
--   arrived      The balance changed in the period because of a transaction outside the period.
--   opening_gap  The day's opening balance differs from the previous closing balance by this amount.
--   differs      This is the sum of the day's discrepancies of one kind.
CREATE OR REPLACE FUNCTION payments.statement_funds_status(p_first date, p_last date, p_account text)
RETURNS TABLE (
    fact      text,
    provider  text,
    account   text,
    day       date,
    currency  text,
    amount    bigint,
    kind      text,
    number    text,
    trade_no  text,
    refund_no text
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT * FROM (
        SELECT 'matched' AS fact, t.provider, t.account, t.day, '', t.rounding, '', '', '' AS trade_no, ''
          FROM payments.statements AS t
         WHERE t.day BETWEEN p_first AND p_last AND t.matched
        UNION ALL
        SELECT 'previous', b.provider, b.account, p.day, b.currency, p.closing, '', '', '', ''
          FROM (SELECT DISTINCT s.provider, s.account, s.currency FROM payments.statement_balances AS s WHERE s.day BETWEEN p_first AND p_last) AS b,
               LATERAL (SELECT e.day, e.closing FROM payments.statement_balances AS e
                         WHERE e.day < p_first AND e.provider = b.provider AND e.account = b.account AND e.currency = b.currency
                         ORDER BY e.day DESC LIMIT 1) AS p
        UNION ALL
        SELECT CASE WHEN bool_and(o.funds) THEN 'arrived' ELSE 'in_transit' END, o.provider, o.account, max(o.day), o.currency,
               sum(o.amount)::bigint, CASE WHEN bool_or(o.refund) THEN 'refund' ELSE 'payment' END, max(o.number), max(o.trade_no), max(o.refund_no)
          FROM payments.statement_leftovers AS o
         WHERE o.day BETWEEN p_first AND p_last AND o.state = 'in_transit'
         GROUP BY o.provider, o.account, o.currency, o.item
        HAVING sum(o.amount) <> 0
        UNION ALL
        SELECT CASE WHEN o.state = 'opening_gap' THEN 'opening_gap' ELSE 'differs' END, o.provider, o.account, o.day, o.currency,
               sum(o.amount)::bigint, '', '', '', ''
          FROM payments.statement_leftovers AS o
         WHERE o.day BETWEEN p_first AND p_last AND o.state <> 'fee' AND o.state <> 'in_transit'
         GROUP BY o.provider, o.account, o.day, o.currency, o.state) AS f
     WHERE f.account = coalesce(p_account, f.account)
     ORDER BY f.day, f.trade_no;
END;
$function$;

COMMENT ON FUNCTION payments.statement_funds_status IS
'For operators: the amounts that bridge the payments reports and the balances of a period. A null p_account means all accounts.';
