-- What a person has to look at in a provider's statements: each line that differs, or
-- all of a kind at once where a day has too many, as with another merchant's file.
CREATE OR REPLACE FUNCTION payments.statement_differences(p_provider text)
RETURNS TABLE (
    kind        text,
    order_id    text,
    movement_id text,
    event_key   text,
    detail      jsonb
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_most CONSTANT int := 200;
BEGIN
    RETURN QUERY
    WITH differing AS MATERIALIZED (
        SELECT l.*, count(*) OVER (PARTITION BY l.day, l.difference) AS lines
          FROM payments.statement_lines AS l
         WHERE l.provider = p_provider AND l.difference IS NOT NULL
    )
    SELECT d.difference, d.order_id, d.movement_id, d.line_id::text,
           jsonb_strip_nulls(jsonb_build_object(
               'provider', d.provider, 'day', d.day, 'currency', d.currency, 'amount', d.amount, 'known', d.known,
               'number', nullif(d.number, ''), 'trade_no', nullif(d.trade_no, ''), 'refund_no', nullif(d.refund_no, '')))
      FROM differing AS d
     WHERE d.lines <= c_most
    UNION ALL
    SELECT d.difference, p_provider, NULL, d.day::text, jsonb_build_object('provider', p_provider, 'day', d.day, 'lines', d.lines)
      FROM differing AS d
     WHERE d.lines > c_most
     GROUP BY d.difference, d.day, d.lines;
END;
$function$;

COMMENT ON FUNCTION payments.statement_differences(text) IS
'Internal: the cases that a provider''s statements make, with what tells each from the others.';
