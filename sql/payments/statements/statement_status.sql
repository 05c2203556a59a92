-- Returns the status part of the reconciliation report for the period from p_first to p_last. Each row is one of these
-- facts:
--   since             an account's first imported day; this row is left out if the account's last imported day is more
--                     than 31 days before p_first
--   complete          a day for which the provider's list of payments is complete
--   funds_complete    a day for which the provider's list of balance changes (funds report) is complete
--   opening, closing  a day's opening or closing balance
--   payment, refund   the count and sum of the movements that are in no statement yet
--   awaited           the count and sum of the lines that wait for a provider's response or a later statement
CREATE OR REPLACE FUNCTION payments.statement_status(
    p_first     date,
    p_last      date,
    p_providers text[],
    p_zones     text[],
    p_account   text DEFAULT NULL
)
RETURNS TABLE (
    fact     text,
    provider text,
    account  text,
    day      date,
    currency text,
    lines    bigint,
    amount   bigint
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT * FROM (
        SELECT 'since' AS fact, i.provider, i.account, min(i.first_day) AS day, '', 0::bigint, 0::bigint
          FROM payments.statement_imports AS i
         WHERE i.status = 'active' AND i.first_day <= p_last
         GROUP BY i.provider, i.account
        HAVING max(i.last_day) >= p_first - 31
        UNION ALL
        SELECT CASE WHEN t.funds THEN 'funds_complete' ELSE 'complete' END, t.provider, t.account, t.day, '', 0, 0
          FROM payments.statements AS t
         WHERE t.day BETWEEN p_first AND p_last
        UNION ALL
        SELECT x.fact, b.provider, b.account, b.day, b.currency, 0, x.amount
          FROM payments.statement_balances AS b, LATERAL (VALUES ('opening', b.opening), ('closing', b.closing)) AS x (fact, amount)
         WHERE b.day BETWEEN p_first AND p_last
        UNION ALL
        SELECT 'awaited', l.provider, l.account, min(l.day), l.currency, count(*), sum(l.amount)::bigint
          FROM payments.statement_lines AS l
         WHERE l.day BETWEEN p_first AND p_last AND l.in_force AND l.difference = 'awaited'
         GROUP BY l.provider, l.account, l.currency) AS f
     WHERE f.account = coalesce(p_account, f.account)
     ORDER BY f.day, f.fact = 'closing';
    RETURN QUERY
    SELECT u.kind, z.provider, u.account, min(u.day), u.currency, count(*), sum(u.amount)::bigint
      FROM ROWS FROM (unnest(p_providers), unnest(p_zones)) AS z (provider, zone),
           payments.statement_unlisted(p_provider => z.provider, p_account => p_account, p_zone => z.zone, p_first => p_first, p_last => p_last) AS u
     WHERE u.expected
     GROUP BY u.kind, z.provider, u.account, u.currency
     ORDER BY u.kind, u.currency;
END;
$function$;

COMMENT ON FUNCTION payments.statement_status IS
'For operators: coverage, balances and awaited movements of a period. p_zones are the time zones of p_providers.';
