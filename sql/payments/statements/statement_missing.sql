-- Stores what payonce knows of some days and no statement has, as lines without an
-- amount. It may be booked on the next day, so that a day is looked at when there is
-- a later one.
CREATE OR REPLACE FUNCTION payments.statement_missing(p_provider text, p_zone text, p_first date, p_last date)
RETURNS date[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    -- Buyers have 15 days to pay at most.
    c_patience CONSTANT interval := make_interval(days => 16);
    v_begins   timestamptz := p_first::timestamp AT TIME ZONE p_zone;
    v_ends     timestamptz := (p_last + 1)::timestamp AT TIME ZONE p_zone;
    v_days     date[];
BEGIN
    WITH unseen AS MATERIALIZED (
        SELECT m.*, (m.updated_at AT TIME ZONE p_zone)::date AS day
          FROM payments.movements AS m
         WHERE m.created_at >= v_begins - c_patience AND m.created_at < v_ends AND m.updated_at >= v_begins AND m.updated_at < v_ends
           AND m.provider = p_provider AND m.status = 'succeeded' AND m.kind IN ('charge', 'refund')
           AND NOT EXISTS (SELECT FROM payments.statement_lines AS l WHERE l.movement_id = m.movement_id)
    ), stored AS (
        INSERT INTO payments.statement_lines AS s (
            day, provider, line_id, kind, at, number, trade_no, refund_no, order_id, ours, currency, amount, fee_in, known, movement_id,
            difference)
        SELECT u.day, u.provider, md5('missing ' || u.movement_id)::uuid, CASE u.kind WHEN 'charge' THEN 'payment' ELSE 'refund' END,
               u.updated_at, CASE u.kind WHEN 'charge' THEN coalesce(u.number, u.order_id) ELSE '' END, coalesce(u.trade_no, ''),
               CASE u.kind WHEN 'refund' THEN u.number ELSE '' END, u.order_id, true, u.currency, 0, u.currency,
               CASE u.kind WHEN 'charge' THEN u.amount ELSE -u.amount END, u.movement_id,
               CASE u.kind WHEN 'charge' THEN 'missing_payment' ELSE 'missing_refund' END
          FROM unseen AS u
         WHERE EXISTS (SELECT FROM payments.statements AS t WHERE t.provider = u.provider AND t.day = u.day AND NOT t.funds)
           AND EXISTS (SELECT FROM payments.statements AS t
                        WHERE t.provider = u.provider AND t.day = (u.created_at AT TIME ZONE p_zone)::date AND NOT t.funds)
           -- A payment that was taken back before it was settled is in no statement, and neither is its refund.
           AND u.amount > CASE u.kind WHEN 'refund' THEN 0 ELSE (
               SELECT coalesce(sum(b.amount), 0) FROM unseen AS b WHERE b.of_id = u.movement_id) END
           AND NOT EXISTS (SELECT FROM unseen AS c WHERE c.movement_id = u.of_id AND c.amount = u.amount)
        ON CONFLICT (day, provider, line_id) DO NOTHING
        RETURNING s.day
    )
    SELECT array_agg(DISTINCT s.day) INTO v_days FROM stored AS s;
    RETURN v_days;
END;
$function$;

COMMENT ON FUNCTION payments.statement_missing(text, text, date, date) IS
'Internal: looks for payments and refunds of the days from p_first to p_last that no statement has. Returns the days that have some.';
