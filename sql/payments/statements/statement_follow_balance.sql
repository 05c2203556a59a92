-- Finds a day's opening and closing balance, whatever the order of the lines in the file. Each line leads from one
-- balance to the next, so the lines form a chain, such as 100 -> 130 -> 120. No line leads to 100, so it is the
-- opening balance. No line starts from 120, so it is the closing balance.
--
-- The same balance can occur twice, such as 0 after each full payout. Timestamps tell those occurrences apart.
CREATE OR REPLACE FUNCTION payments.statement_follow_balance(p_provider text, p_account text, p_day date, p_currency text, p_complete boolean)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    -- The provider may apply concurrent transactions to the balance in a different order than their timestamps suggest.
    -- The timestamps may be out of order by this much.
    c_disorder CONSTANT interval := interval '1 minute';
    v_previous bigint;
BEGIN
    SELECT b.closing INTO v_previous
      FROM payments.statement_balances AS b
     WHERE b.day < p_day AND b.provider = p_provider AND b.account = p_account AND b.currency = p_currency
     ORDER BY b.day DESC LIMIT 1;
    WITH steps AS (
        SELECT x.balance, x.step, l.at, l.number, l.trade_no,
               sum(x.step) OVER (PARTITION BY x.balance ORDER BY x.at, x.step DESC, l.trade_no COLLATE "C" ROWS UNBOUNDED PRECEDING) AS reached
          FROM payments.statement_lines AS l,
               LATERAL (VALUES (l.balance, 1, l.at), (l.balance - l.settled, -1, l.at + c_disorder)) AS x (balance, step, at)
         WHERE l.day = p_day AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.balance IS NOT NULL
           AND l.fee_in = p_currency
    ), loose AS (
        SELECT s.balance, -least(0, min(s.reached)) AS starts, sum(s.step) - least(0, min(s.reached)) AS ends,
               min(s.at) FILTER (WHERE s.reached < 0) AS first_at, max(s.at) FILTER (WHERE s.step > 0) AS last_at,
               min(ARRAY[s.trade_no, s.number]) FILTER (WHERE s.reached < 0 AND s.step < 0) AS ids
          FROM steps AS s
         GROUP BY s.balance
        HAVING min(s.reached) < 0 OR sum(s.step) > 0
    ), bounds AS (
        SELECT first_value(e.balance) OVER (ORDER BY e.starts = 0, e.first_at, e.balance = v_previous DESC, e.balance) AS opening,
               first_value(e.balance) OVER (ORDER BY e.ends = 0, e.last_at DESC, e.balance) AS closing
          FROM loose AS e
         LIMIT 1
    ), stored AS (
        INSERT INTO payments.statement_balances (provider, account, day, currency, opening, closing)
        SELECT p_provider, p_account, p_day, p_currency, b.opening, b.closing FROM bounds AS b
    ), sides AS (
        -- Each statement line leads from one balance to the next, and missing lines break that chain into pieces. For
        -- example, a day has a payment (100 -> 130) and later a refund (150 -> 120). Leave out the opening balance,
        -- 100, and the closing balance, 120. That leaves one end of a piece, 130, and one start, 150, so the gap runs
        -- from 130 to 150.
        --
        -- If there are more pieces, sort the ends by time, and the starts too. The nth gap runs from the nth end to
        -- the nth start.
        SELECT e.balance, e.ids, e.first_at, n.surplus > 0 AS is_start,
               row_number() OVER (PARTITION BY n.surplus > 0 ORDER BY CASE WHEN n.surplus > 0 THEN e.first_at ELSE e.last_at END, e.balance) AS gap
          FROM loose AS e, bounds AS b,
               LATERAL (SELECT e.starts - e.ends - (e.balance = b.opening)::int + (e.balance = b.closing)::int) AS n (surplus),
               generate_series(1, abs(n.surplus))
         WHERE p_complete
    )
    INSERT INTO payments.statement_leftovers (day, provider, account, line_id, state, item, funds, kind, at, trade_no, number, currency, amount)
    SELECT p_day, p_provider, p_account, md5(p_currency || s.gap::text)::uuid, 'balance_gap',
           concat_ws(' ', 'gap', to_char(p_day, 'YYYY-MM-DD'), p_currency, s.gap), true, 'other',
           coalesce(min(s.first_at) FILTER (WHERE s.is_start), p_day::timestamp AT TIME ZONE 'UTC'),
           coalesce(min(s.ids[1]) FILTER (WHERE s.is_start), ''), coalesce(min(s.ids[2]) FILTER (WHERE s.is_start), ''), p_currency,
           sum(CASE WHEN s.is_start THEN s.balance ELSE -s.balance END)
      FROM sides AS s
     GROUP BY s.gap;

    IF NOT EXISTS (SELECT 1 FROM payments.statement_balances AS b
                    WHERE b.day = p_day AND b.provider = p_provider AND b.account = p_account AND b.currency = p_currency)
    THEN
        -- The query above found no opening balance. That happens if the lines form a loop, such as 100 -> 130 -> 100,
        -- and their times are within c_disorder of each other. The day then opens and closes with the same balance,
        -- which could be 100 or 130.
        --
        -- Choose the previous closing balance if a line starts from it. Otherwise choose the balance before the
        -- earliest line, preferring a payment if the times are equal.
        INSERT INTO payments.statement_balances (provider, account, day, currency, opening, closing)
        SELECT p_provider, p_account, p_day, p_currency, l.balance - l.settled, l.balance - l.settled
          FROM payments.statement_lines AS l
         WHERE l.day = p_day AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.balance IS NOT NULL
           AND l.fee_in = p_currency
         ORDER BY l.balance - l.settled = v_previous DESC, l.at, l.kind <> 'payment', l.balance - l.settled
         LIMIT 1;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.statement_follow_balance IS
'Internal: stores the balances of a day and, if its statements are complete, the gaps between its lines.';
