-- Decides which leftovers are discrepancies. A leftover is a line that statement_match_funds could not match when it
-- compared one day's payments report with that day's funds report (the changes to the balance).
--
-- Leftovers from all days are grouped into items. An item is a payment with its fee, or a payment's refunds with their
-- returned fees. The first rule that applies to an item sets the state of its lines:
--   - If the item adds up to zero, the two reports merely list it on different days. Its lines become 'in_transit'.
--   - If it adds up to zero without its fee lines, the fee lines become 'fee' and the others 'in_transit'.
--   - If its missing part may be on a day whose reports have not been compared yet, its lines become 'in_transit'.
--   - Otherwise the item is a discrepancy, and the state says which kind.
CREATE OR REPLACE FUNCTION payments.statement_judge_leftovers(p_provider text, p_account text, p_zone text, p_days date[])
RETURNS date[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    -- If a transaction is this close to midnight, the funds report and the payments report may list it on different
    -- days.
    c_skew     CONSTANT interval := interval '1 hour';
    -- A line with the state 'fee' is a fee that has no match in the other report. Some accounts have one for
    -- every payment, which is too many to check on every call. So such a line is checked again only if it falls within
    -- the period being checked (p_days), or at most this many days after it.
    c_fee_days CONSTANT int := 7;
    v_matched  date[];
    v_first    date;
    v_last     date;
    v_changed  date[];
BEGIN
    v_matched := ARRAY(SELECT t.day FROM payments.statements AS t
                        WHERE t.provider = p_provider AND t.account = p_account AND t.matched ORDER BY t.day DESC);
    SELECT min(d.day), max(d.day) + c_fee_days INTO v_first, v_last FROM unnest(p_days) AS d (day);
    WITH candidates AS (
        SELECT o.ctid AS row_id, o.* FROM payments.statement_leftovers AS o
         WHERE o.provider = p_provider AND o.account = p_account AND o.state <> 'fee' AND o.state NOT IN ('balance_gap', 'opening_gap')
        UNION ALL
        SELECT o.ctid, o.* FROM payments.statement_leftovers AS o
         WHERE o.day BETWEEN v_first AND v_last AND o.provider = p_provider AND o.account = p_account AND o.state = 'fee'
    ), linked AS (
        SELECT c.*, concat_ws(' ', CASE WHEN c.refund THEN 'refund' ELSE 'payment' END, c.currency, coalesce(
                   CASE WHEN c.funds AND c.refund THEN max(c.trade_no) FILTER (WHERE NOT c.funds) OVER same END, c.trade_no)) AS new_item
          FROM candidates AS c
        WINDOW same AS (PARTITION BY c.refund, coalesce(nullif(c.refund_no, ''), c.number))
    ), summed AS (
        SELECT k.row_id, k.kind, k.state, k.item, k.new_item, sum(k.amount) OVER item AS total, sum(k.fee) OVER item AS fees,
               coalesce(sum(k.amount) FILTER (WHERE k.kind <> 'fee') OVER item, 0) AS without_fees,
               count(*) FILTER (WHERE NOT k.funds) OVER item AS trades,
               count(*) FILTER (WHERE k.funds AND k.kind <> 'fee') OVER item AS bookings,
               bool_or(k.day + 1 <> ALL (v_matched)) OVER item AS next_day_open,
               bool_or(((k.at - c_skew) AT TIME ZONE p_zone)::date <> ALL (v_matched)
                       OR ((k.at + c_skew) AT TIME ZONE p_zone)::date <> ALL (v_matched)) OVER item AS near_open_day
          FROM linked AS k
        WINDOW item AS (PARTITION BY k.new_item COLLATE "C")
    ), judged AS MATERIALIZED (
        SELECT s.row_id, s.state, s.item, s.new_item, CASE
                   WHEN s.total = 0 THEN 'in_transit'
                   WHEN s.without_fees = 0 THEN CASE WHEN s.kind = 'fee' THEN 'fee' ELSE 'in_transit' END
                   -- The funds report may book a transaction or its fee on a neighboring day. Wait while that day is
                   -- open, which means that its two reports have not been compared yet.
                   WHEN s.near_open_day OR s.next_day_open AND (s.bookings < s.trades OR s.total = s.fees) THEN 'in_transit'
                   WHEN s.trades = 0 THEN 'unknown_funds'
                   WHEN s.bookings = 0 THEN 'missing_funds'
                   ELSE 'funds_mismatch' END AS new_state
          FROM summed AS s
    ), changed AS (
        UPDATE payments.statement_leftovers AS o
           SET state = j.new_state, item = j.new_item
          FROM judged AS j
         WHERE o.ctid = j.row_id AND (j.state, j.item) <> (j.new_state, j.new_item)
        RETURNING o.day, 'fee' IN (j.state, j.new_state) AS is_fee
    )
    SELECT array_agg(DISTINCT c.day) INTO v_changed FROM changed AS c WHERE c.is_fee;
    RETURN v_changed;
END;
$function$;

COMMENT ON FUNCTION payments.statement_judge_leftovers IS
'Internal: sets the state of the leftovers of an account after those of p_days were stored. Returns the days whose fees changed.';
