-- All money that moved in a period, each movement once, with the numbers of both
-- sides: what statements have, and what payonce knows beyond them.
CREATE OR REPLACE FUNCTION payments.statement_log(p_first date, p_last date, p_providers text[], p_zones text[])
RETURNS TABLE (
    day         date,
    provider    text,
    at          timestamptz,
    kind        text,
    order_id    text,
    movement_id text,
    number      text,
    trade_no    text,
    refund_no   text,
    currency    text,
    amount      bigint,
    known       bigint,
    fee         bigint,
    fee_in      text,
    difference  text,
    booked      boolean
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT l.day, l.provider, l.at, l.kind, l.order_id, l.movement_id, l.number, l.trade_no, l.refund_no, l.currency, l.amount, l.known,
           l.fee, l.fee_in, l.difference, l.difference IS NULL OR l.difference NOT IN ('missing_payment', 'missing_refund')
      FROM payments.statement_lines AS l
     WHERE l.day BETWEEN p_first AND p_last
       AND (l.known IS NOT NULL OR l.kind NOT IN ('payment', 'refund', 'dispute', 'dispute_won'))
    UNION ALL
    SELECT (m.updated_at AT TIME ZONE z.zone)::date, m.provider, m.updated_at, CASE m.kind WHEN 'charge' THEN 'payment' ELSE m.kind END,
           m.order_id, m.movement_id, CASE m.kind WHEN 'charge' THEN coalesce(m.number, m.order_id) ELSE '' END, coalesce(m.trade_no, ''),
           CASE m.kind WHEN 'refund' THEN m.number ELSE '' END, m.currency, 0::bigint,
           CASE m.kind WHEN 'charge' THEN m.amount ELSE -m.amount END, 0::bigint, m.currency, NULL, false
      FROM ROWS FROM (unnest(p_providers), unnest(p_zones)) AS z (provider, zone)
      JOIN payments.movements AS m
        ON m.provider = z.provider AND m.status = 'succeeded'
           AND m.created_at >= p_first::timestamp AT TIME ZONE z.zone - interval '16 days'
           AND m.created_at < (p_last + 1)::timestamp AT TIME ZONE z.zone
           AND m.updated_at >= p_first::timestamp AT TIME ZONE z.zone AND m.updated_at < (p_last + 1)::timestamp AT TIME ZONE z.zone
     WHERE NOT EXISTS (SELECT FROM payments.statement_lines AS l WHERE l.movement_id = m.movement_id)
     ORDER BY 1, 2, 3, 6;
END;
$function$;

COMMENT ON FUNCTION payments.statement_log(date, date, text[], text[]) IS
'For operators: each payment, refund, dispute, fee and payout of the days from p_first to p_last once. amount is the statement''s, known
payonce''s; booked: it stands in a statement. p_zones are where p_providers count days.';
