-- Returns the transaction log's totals for each signed-off month, both as they were signed and as they are now. Any
-- difference between the two is an adjustment made after the sign-off.
CREATE OR REPLACE FUNCTION payments.statement_list_signed_logs(p_first date, p_last date, p_account text)
RETURNS TABLE (provider text, account text, signed jsonb, present jsonb)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT s.provider, s.account, s.figures -> 'log', payments.statement_sum_log(p_provider => s.provider, p_account => s.account, p_month => s.month)
      FROM (SELECT DISTINCT ON (o.month, o.provider, o.account) o.month, o.provider, o.account, o.figures
              FROM payments.statement_signoffs AS o
             WHERE o.month BETWEEN p_first - extract(day FROM p_first)::int + 1 AND p_last AND o.account = coalesce(p_account, o.account)
             ORDER BY o.month, o.provider, o.account, o.step DESC) AS s
     WHERE s.figures IS NOT NULL;
END;
$function$;

COMMENT ON FUNCTION payments.statement_list_signed_logs IS
'For operators: one row for each account and each month from p_first to p_last that is signed off. signed and present are JSON arrays
with the sums of statement_log by day, kind and currency. A null p_account means all accounts.';
