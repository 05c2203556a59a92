-- Sums our rows of statement_log for one month by day, kind and currency. A movement that appears in no statement
-- counts with the amount that payonce recorded.
CREATE OR REPLACE FUNCTION payments.statement_sum_log(p_provider text, p_account text, p_month date)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
DECLARE
    v_last date := (p_month + interval '1 month')::date - 1;
    v_zone text;
BEGIN
    SELECT i.zone INTO v_zone FROM payments.statement_imports AS i WHERE i.account = p_account AND i.provider = p_provider LIMIT 1;
    RETURN to_jsonb(ARRAY(
        SELECT to_jsonb(s.*)
          FROM (SELECT l.day, l.kind, l.currency, l.fee_in, count(*) AS lines, sum(CASE WHEN l.booked THEN l.amount ELSE l.known END) AS amount,
                       sum(CASE WHEN l.booked THEN 0 ELSE l.known END) AS unconfirmed, sum(l.coupon) AS coupon, sum(l.settled) AS settled,
                       sum(l.fee) AS fee, sum(l.tax) AS tax, sum(l.withheld) AS withheld
                  FROM payments.statement_log(p_first => p_month, p_last => v_last, p_providers => ARRAY[p_provider], p_zones => ARRAY[v_zone],
                                              p_account => p_account) AS l
                 WHERE l.provider = p_provider
                   AND (l.known IS NOT NULL OR l.kind NOT IN ('payment', 'refund', 'dispute', 'dispute_won'))
                 GROUP BY l.day, l.kind, l.currency, l.fee_in) AS s));
END;
$function$;

COMMENT ON FUNCTION payments.statement_sum_log IS
'Internal: the sums of statement_log for one account, as a JSON array. p_month is the first day of the month.';
