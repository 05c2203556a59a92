-- Lists the repayments that operators recorded or reversed in a period. A repayment returns money to a buyer outside
-- the provider, so no statement has it. A reversal gets its own row, dated on the day of the reversal, so that earlier
-- periods do not change.
CREATE OR REPLACE FUNCTION payments.statement_list_repayments(
    p_first     date,
    p_last      date,
    p_providers text[],
    p_zones     text[],
    p_account   text DEFAULT NULL
)
RETURNS TABLE (
    day         date,
    provider    text,
    at          timestamptz,
    kind        text,
    order_id    text,
    movement_id text,
    reference   text,
    currency    text,
    amount      bigint,
    account     text,
    merchant    text
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
BEGIN
    RETURN QUERY
    WITH recorded AS MATERIALIZED (
        SELECT m.provider, m.order_id, coalesce(m.retry_of, m.movement_id) AS refund_id, m.trade_no, m.currency, m.amount::bigint AS amount,
               m.account, m.merchant, m.status, m.created_at, m.updated_at
          FROM payments.movements AS m
         WHERE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
           AND m.kind COLLATE "C" = 'refund' AND m.origin = 'manual' AND m.account = coalesce(p_account, m.account)
    )
    SELECT (e.at AT TIME ZONE z.zone)::date, r.provider, e.at, e.kind, r.order_id, r.refund_id, r.trade_no, r.currency, e.amount, r.account, r.merchant
      FROM recorded AS r
      JOIN ROWS FROM (unnest(p_providers), unnest(p_zones)) AS z (provider, zone) ON z.provider = r.provider,
           LATERAL (VALUES ('repayment', r.created_at, -r.amount),
                           ('repayment_reversed', CASE WHEN r.status = 'failed' THEN r.updated_at END, r.amount)) AS e (kind, at, amount)
     WHERE (e.at AT TIME ZONE z.zone)::date BETWEEN p_first AND p_last
     ORDER BY 1, 2, 3, 6;
END;
$function$;

COMMENT ON FUNCTION payments.statement_list_repayments IS
'Internal: each recorded repayment of a period with a negative amount, and each reversal of one with a positive amount. The parameters
are those of statement_log.';
