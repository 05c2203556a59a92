-- Lists the transactions at the providers in a period: the statement lines, and the movements that no statement has. A
-- payment, refund or dispute whose amount "known" is null is another program's.
CREATE OR REPLACE FUNCTION payments.statement_log(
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
    number      text,
    trade_no    text,
    refund_no   text,
    currency    text,
    amount      bigint,
    known       bigint,
    fee         bigint,
    fee_in      text,
    difference  text,
    booked      boolean,
    account     text,
    merchant    text,
    coupon      bigint,
    settled     bigint,
    tax         bigint,
    withheld    bigint
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT l.day, l.provider, l.at, l.kind, l.order_id, l.movement_id, l.number, l.trade_no, l.refund_no, l.currency, l.amount, l.known,
           l.fee, l.fee_in, nullif(l.difference, 'awaited'), starts_with(l.difference, 'missing_') IS NOT TRUE, l.account, l.merchant,
           l.coupon, coalesce(l.settled, CASE WHEN l.fee_in = l.currency THEN l.amount ELSE 0 END), l.tax, l.withheld
      FROM payments.statement_lines AS l
     WHERE l.day BETWEEN p_first AND p_last AND l.account = coalesce(p_account, l.account) AND l.in_force AND NOT l.mirrored
    UNION ALL
    SELECT o.day, o.provider, o.at, o.kind, '', NULL, o.number, o.trade_no, o.refund_no, o.currency, o.amount, NULL,
           0, o.currency, NULL, true, o.account, NULL, 0, o.amount, 0, 0
      FROM payments.statement_leftovers AS o
     WHERE o.day BETWEEN p_first AND p_last AND o.account = coalesce(p_account, o.account) AND o.state = 'fee'
    UNION ALL
    SELECT d.day, d.provider, d.at, 'funds_difference', '', NULL, d.number, d.trade_no, d.refund_no, d.currency, d.amount - d.known, NULL,
           0, d.currency, d.difference, true, d.account, NULL, 0, d.amount - d.known, 0, 0
      FROM payments.statement_list_funds_differences(p_provider => NULL, p_account => p_account, p_first => p_first, p_last => p_last) AS d
    UNION ALL
    SELECT u.day, z.provider, u.at, u.kind, u.order_id, u.movement_id, u.number, u.trade_no, u.refund_no, u.currency, 0, u.amount,
           0, u.currency, NULL, false, u.account, u.merchant, 0, 0, 0, 0
      FROM ROWS FROM (unnest(p_providers), unnest(p_zones)) AS z (provider, zone),
           payments.statement_unlisted(p_provider => z.provider, p_account => p_account, p_zone => z.zone, p_first => p_first, p_last => p_last) AS u
     ORDER BY 1, 2, 3, 6;
END;
$function$;

COMMENT ON FUNCTION payments.statement_log IS
'For operators: each payment, refund, dispute, fee, payout and funds difference of a period once. amount is the statement''s, known is
payonce''s, and booked means that a statement has it. p_zones are the time zones of p_providers.';
