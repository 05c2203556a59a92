-- Sums the lines of some days anew.
CREATE OR REPLACE FUNCTION payments.statement_sum(p_provider text, p_days date[])
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    DELETE FROM payments.statement_sums AS s WHERE s.provider = p_provider AND s.day = ANY (p_days);
    WITH grouped AS MATERIALIZED (
        SELECT l.day, l.currency, l.fee_in, l.kind,
               l.known IS NOT NULL OR l.kind NOT IN ('payment', 'refund', 'dispute', 'dispute_won') AS ours,
               count(*) FILTER (WHERE l.difference IS NULL OR l.difference NOT IN ('missing_payment', 'missing_refund')) AS entries,
               sum(l.amount) AS amount, sum(l.fee) AS fee, sum(coalesce(l.known, 0)) AS known
          FROM payments.statement_lines AS l
         WHERE l.provider = p_provider AND l.day = ANY (p_days)
         GROUP BY 1, 2, 3, 4, 5
    )
    INSERT INTO payments.statement_sums (provider, day, currency, kind, ours, entries, amount, fee, known)
    SELECT p_provider, g.day, g.currency, g.kind, g.ours, sum(g.entries), sum(g.amount), sum(g.fee), sum(g.known)
      FROM (SELECT s.day, s.currency, s.kind, s.ours, s.entries, s.amount, CASE s.fee_in WHEN s.currency THEN s.fee ELSE 0 END AS fee, s.known
              FROM grouped AS s
            UNION ALL
            SELECT s.day, s.fee_in, s.kind, s.ours, 0, 0, s.fee, 0 FROM grouped AS s WHERE s.fee_in <> s.currency AND s.fee <> 0) AS g
     GROUP BY g.day, g.currency, g.kind, g.ours;
END;
$function$;

COMMENT ON FUNCTION payments.statement_sum(text, date[]) IS 'Internal: makes payments.statement_sums of a provider''s days anew.';
