-- Stores lines of a statement beside what payonce has of them. A line that was
-- stored before stays as it is. What is not at once found as it should be is left
-- to statement_end.
CREATE OR REPLACE FUNCTION payments.statement_add(
    p_provider    text,
    p_day         date[],
    p_line_id     uuid[],
    p_kind        text[],
    p_at          timestamptz[],
    p_number      text[],
    p_trade_no    text[],
    p_refund_no   text[],
    p_order_id    text[],
    p_ours        boolean[],
    p_currency    text[],
    p_amount      bigint[],
    p_fee         bigint[],
    p_fee_in      text[],
    p_overcharged boolean[]
)
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_new bigint;
BEGIN
    INSERT INTO payments.statement_lines (
        day, provider, line_id, kind, at, number, trade_no, refund_no, order_id, ours, currency, amount, fee, fee_in, overcharged,
        known, movement_id, difference)
    SELECT l.day, p_provider, l.line_id, l.kind, l.at, l.number, l.trade_no, l.refund_no, l.order_id, l.ours, l.currency, l.amount,
           l.fee, l.fee_in, l.overcharged,
           CASE WHEN coalesce(c.movement_id, r.movement_id) IS NOT NULL THEN l.amount END,
           coalesce(c.movement_id, r.movement_id),
           CASE
               WHEN l.kind NOT IN ('payment', 'refund', 'dispute', 'dispute_won') THEN NULL
               WHEN coalesce(c.movement_id, r.movement_id) IS NOT NULL THEN CASE WHEN l.overcharged THEN 'unexpected_fee' END
               WHEN l.ours OR (SELECT true FROM payments.orders AS o WHERE o.order_id IN (l.order_id, l.number) LIMIT 1)
                   OR (SELECT true FROM payments.movements AS m
                        WHERE m.provider = p_provider AND m.number = l.number AND m.kind = 'charge' LIMIT 1)
               THEN 'unsettled'
           END
      FROM ROWS FROM (unnest(p_day), unnest(p_line_id), unnest(p_kind), unnest(p_at), unnest(p_number), unnest(p_trade_no),
                      unnest(p_refund_no), unnest(p_order_id), unnest(p_ours), unnest(p_currency), unnest(p_amount), unnest(p_fee),
                      unnest(p_fee_in), unnest(p_overcharged))
        AS l (day, line_id, kind, at, number, trade_no, refund_no, order_id, ours, currency, amount, fee, fee_in, overcharged)
      -- LIMIT has each line look its movement up by its number, whatever the statistics say.
      LEFT JOIN LATERAL (
          SELECT m.movement_id
            FROM payments.movements AS m
           WHERE l.kind = 'payment' AND m.provider = p_provider AND m.number = l.number AND m.kind = 'charge' AND m.status = 'succeeded'
             AND m.amount = l.amount AND m.currency = l.currency AND m.trade_no = l.trade_no
           LIMIT 1) AS c ON true
      LEFT JOIN LATERAL (
          SELECT m.movement_id
            FROM payments.movements AS m
           WHERE l.kind = 'refund' AND m.provider = p_provider AND m.number = l.refund_no AND m.kind = 'refund' AND m.status <> 'failed'
             AND m.amount = -l.amount AND m.currency = l.currency
           LIMIT 1) AS r ON true
    ON CONFLICT (day, provider, line_id) DO NOTHING;
    GET DIAGNOSTICS v_new = ROW_COUNT;
    RETURN v_new;
END;
$function$;

COMMENT ON FUNCTION payments.statement_add(text, date[], uuid[], text[], timestamptz[], text[], text[], text[], text[], boolean[], text[], bigint[], bigint[], text[], boolean[]) IS
'Stores some lines of p_provider''s statement, each at the same place of all arrays, which are as the columns of
payments.statement_lines say. Returns how many are new. The last call for a file is followed by statement_end in the same
transaction.';
