-- Recomputes an account's daily sums. Amounts are summed in the buyer's currency. Fees and settled amounts are summed
-- in the currency of the account's balance.
CREATE OR REPLACE FUNCTION payments.statement_sum(p_provider text, p_account text, p_days date[])
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
BEGIN
    DELETE FROM payments.statement_sums AS s WHERE s.provider = p_provider AND s.account = p_account AND s.day = ANY (p_days);
    WITH grouped AS (
        SELECT l.day, l.currency, l.fee_in COLLATE "C", l.kind, l.known IS NOT NULL OR l.kind IN ('fee', 'payout', 'other') AS ours,
               count(*) FILTER (WHERE starts_with(l.difference, 'missing_') IS NOT TRUE) AS entries,
               sum(l.amount) AS amount, sum(coalesce(l.known, 0)) AS known, sum(l.coupon) AS coupon,
               sum(coalesce(l.settled, CASE WHEN l.fee_in = l.currency THEN l.amount ELSE 0 END)) AS settled,
               sum(l.fee) AS fee, sum(l.tax) AS tax, sum(l.withheld) AS withheld
          FROM payments.statement_lines AS l
         WHERE l.day = ANY (p_days) AND l.provider = p_provider AND l.account = p_account AND l.in_force AND NOT l.mirrored
         GROUP BY 1, 2, 3, 4, 5
        UNION ALL
        SELECT o.day, o.currency, o.currency, o.kind, true, count(*), sum(o.amount), 0, 0, sum(o.amount), 0, 0, 0
          FROM payments.statement_leftovers AS o
         WHERE o.day = ANY (p_days) AND o.provider = p_provider AND o.account = p_account AND o.state = 'fee'
         GROUP BY o.day, o.currency, o.kind
    )
    INSERT INTO payments.statement_sums (provider, account, day, currency, kind, ours, entries, amount, known, coupon, settled, fee, tax, withheld)
    SELECT p_provider, p_account, g.day, x.currency, g.kind, g.ours, sum(x.entries), sum(x.amount), sum(x.known), sum(x.coupon),
           sum(x.settled), sum(x.fee), sum(x.tax), sum(x.withheld)
      FROM grouped AS g,
           LATERAL (VALUES (g.currency, g.entries, g.amount, g.known, g.coupon, 0, 0, 0, 0),
                           (g.fee_in, 0, 0, 0, 0, g.settled, g.fee, g.tax, g.withheld))
                AS x (currency, entries, amount, known, coupon, settled, fee, tax, withheld)
     GROUP BY g.day, x.currency, g.kind, g.ours;
END;
$function$;

COMMENT ON FUNCTION payments.statement_sum IS
'Internal: recomputes the sums of an account for p_days.';
