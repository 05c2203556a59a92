-- Returns the figures to store when an account's month is signed off. They are enough to reproduce the monthly report
-- and the totals of the transaction log. The JSON object has four keys:
--   sums    the daily sums, from statement_day
--   status  the covered days and the balances, from statement_status
--   funds   the rows of statement_funds_status, summed by day
--   log     the totals of the transaction log, from statement_sum_log
CREATE OR REPLACE FUNCTION payments.statement_capture_figures(p_provider text, p_account text, p_month date)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
DECLARE
    v_last date := (p_month + interval '1 month')::date - 1;
BEGIN
    RETURN jsonb_build_object(
        'sums', ARRAY(
            SELECT to_jsonb(s.*) || jsonb_build_object('settled', coalesce(s.settled, s.amount))
              FROM payments.statement_day(p_first => p_month, p_last => v_last) AS s
             WHERE s.provider = p_provider AND s.account = p_account),
        'status', ARRAY(
            SELECT to_jsonb(s.*)
              FROM payments.statement_status(p_first => p_month, p_last => v_last, p_providers => '{}', p_zones => '{}', p_account => p_account) AS s
             WHERE s.provider = p_provider),
        'funds', ARRAY(
            SELECT to_jsonb(s.*)
              FROM (SELECT f.fact, f.day, f.currency, sum(f.amount) AS amount
                      FROM payments.statement_funds_status(p_first => p_month, p_last => v_last, p_account => p_account) AS f
                     WHERE f.provider = p_provider
                     GROUP BY f.fact, f.day, f.currency) AS s),
        'log', payments.statement_sum_log(p_provider => p_provider, p_account => p_account, p_month => p_month));
END;
$function$;

COMMENT ON FUNCTION payments.statement_capture_figures IS
'Internal: the figures that a sign-off stores. p_month is the first day of the month.';
