-- Lists the successful movements that have no statement line, not even a placeholder line from statement_missing.
-- Repayments that operators made outside the provider (origin manual) are left out, and so are provisional movements.
-- No particular day's statement is expected to list a movement that its provider has not dated.
CREATE OR REPLACE FUNCTION payments.statement_unlisted(p_provider text, p_account text, p_zone text, p_first date, p_last date)
RETURNS TABLE (
    day         date,
    first_day   date,
    at          timestamptz,
    account     text,
    merchant    text,
    order_id    text,
    movement_id text,
    kind        text,
    number      text,
    trade_no    text,
    refund_no   text,
    currency    text,
    amount      bigint,
    expected    boolean
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    -- Buyers have at most 15 days to pay. With one day as a margin, older charges need not be read.
    c_longest     CONSTANT interval := make_interval(days => 16);
    v_begins      timestamptz := p_first::timestamp AT TIME ZONE p_zone;
    v_ends        timestamptz := (p_last + 1)::timestamp AT TIME ZONE p_zone;
    v_omits_voids boolean;
BEGIN
    v_omits_voids := EXISTS (SELECT 1 FROM payments.statement_imports AS i WHERE i.provider = p_provider AND i.omits_voids);
    RETURN QUERY
    WITH moved AS MATERIALIZED (
        SELECT m.created_at, d.at AS updated_at, m.undated, m.account, m.merchant, m.order_id, m.movement_id, m.kind,
               coalesce(m.number, m.reported_number) AS number, m.trade_no, m.currency,
               CASE WHEN m.kind = 'charge' THEN m.amount::bigint ELSE -m.amount END AS amount,
               CASE WHEN m.kind = 'refund' THEN m.of_id ELSE m.movement_id END AS payment_id
          FROM payments.movements AS m,
               LATERAL (SELECT coalesce(CASE WHEN m.origin = 'external' THEN m.paid_at END, m.updated_at)) AS d (at)
         WHERE m.created_at >= v_begins - c_longest AND m.created_at < v_ends AND d.at >= v_begins AND d.at < v_ends
           AND (m.kind IN ('charge', 'refund', 'dispute') AND (m.held IS NULL OR m.undated IS NULL)) IS TRUE
           AND m.provider = p_provider AND m.account = coalesce(p_account, m.account) AND m.status = 'succeeded' AND m.origin <> 'manual'
    )
    SELECT (m.updated_at AT TIME ZONE p_zone)::date, (m.created_at AT TIME ZONE p_zone)::date, m.updated_at, m.account, m.merchant,
           m.order_id, m.movement_id, CASE WHEN m.kind = 'charge' THEN 'payment' ELSE m.kind::text END,
           CASE WHEN m.kind = 'charge' THEN coalesce(m.number, m.order_id) ELSE '' END, coalesce(m.trade_no, ''),
           CASE WHEN m.kind = 'refund' THEN coalesce(m.number, '') ELSE '' END, m.currency, m.amount,
           -- If a payment is voided before settlement, some providers omit both the payment and its refund.
           m.kind <> 'dispute' AND m.undated IS NULL
               AND (NOT v_omits_voids OR sum(m.amount) OVER (PARTITION BY m.merchant, m.payment_id) <> 0)
      FROM moved AS m
     WHERE (SELECT true FROM payments.statement_lines AS l
             WHERE l.movement_id = m.movement_id AND l.account = m.account AND l.in_force LIMIT 1) IS NULL;
END;
$function$;

COMMENT ON FUNCTION payments.statement_unlisted IS
'Internal: movements of a period that no statement has. expected: one should. A null p_account means all accounts.';
