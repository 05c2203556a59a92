-- Stores a placeholder line, with an amount of zero, for each movement that is missing from its day's statement. A
-- provider may book a movement on the next day. So a day is checked only when both that day and some later day have a
-- complete statement.
CREATE OR REPLACE FUNCTION payments.statement_missing(p_provider text, p_account text, p_zone text, p_days date[], p_now timestamptz)
RETURNS date[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_judged  date[];
    v_first   date;
    v_last    date;
    v_changed date[];
    v_ids     text[];
    v_row     record;
    v_line    payments.statement_lines;
    v_attempt payments.movements;
BEGIN
    v_judged := ARRAY(SELECT t.day FROM payments.statements AS t
                       WHERE t.provider = p_provider AND t.account = p_account AND NOT t.funds ORDER BY t.day DESC OFFSET 1);
    SELECT min(d.day), least(max(d.day), v_judged[1]) INTO v_first, v_last FROM unnest(p_days) AS d (day);
    SELECT coalesce(max(d.day), v_first) INTO v_first FROM unnest(v_judged) AS d (day) WHERE d.day < v_first;
    IF v_first <= v_judged[1] THEN
        FOR v_row IN
            SELECT * FROM payments.statement_unlisted(
                p_provider => p_provider, p_account => p_account, p_zone => p_zone, p_first => v_first, p_last => v_last) AS u
             WHERE u.expected AND u.day = ANY (v_judged) AND u.first_day = ANY (v_judged)
        LOOP
            INSERT INTO payments.statement_lines (
                day, provider, account, line_id, kind, at, number, trade_no, refund_no, merchant, order_id, ours, currency, amount, fee_in,
                known, movement_id, difference)
            VALUES (v_row.day, p_provider, p_account, md5(p_account || 'missing ' || v_row.movement_id)::uuid, v_row.kind, v_row.at,
                    v_row.number, v_row.trade_no, v_row.refund_no, v_row.merchant, v_row.order_id, true, v_row.currency, 0, v_row.currency,
                    v_row.amount, v_row.movement_id, 'missing_' || v_row.kind);
            v_changed := array_append(v_changed, v_row.day);
            v_ids := array_append(v_ids, coalesce(nullif(v_row.refund_no, ''), nullif(v_row.trade_no, '')));
        END LOOP;
    END IF;

    IF v_ids IS NOT NULL THEN
        -- A movement can look missing although its line was imported. If payonce did not know the movement during the
        -- import, it attributed the line to another system. Match such lines again.
        UPDATE payments.statement_lines AS l
           SET difference = 'unsettled'
         WHERE l.day BETWEEN v_first - 16 AND v_last + 1 AND l.provider = p_provider AND l.account = p_account AND l.in_force
           AND NOT l.mirrored AND l.kind IN ('payment', 'refund') AND l.known IS NULL AND (l.trade_no = ANY (v_ids) OR l.refund_no = ANY (v_ids));
        IF FOUND THEN
            v_changed := v_changed || payments.statement_settle(p_provider => p_provider, p_account => p_account, p_zone => p_zone, p_now => p_now);
        END IF;
    END IF;

    FOR v_line IN
        SELECT * FROM payments.statement_lines AS l
         WHERE l.provider = p_provider AND l.account = p_account AND l.difference IN ('missing_payment', 'missing_refund')
    LOOP
        SELECT * INTO v_attempt FROM payments.movements AS m WHERE m.movement_id = v_line.movement_id AND m.account = p_account;
        CONTINUE WHEN v_attempt.status = 'succeeded' AND v_line.day = ANY (v_judged)
            AND NOT payments.statement_lists(p_attempt => v_attempt, p_sign => sign(v_line.known)::int, p_except => v_line.line_id);
        DELETE FROM payments.statement_lines AS l WHERE l.day = v_line.day AND l.provider = p_provider AND l.line_id = v_line.line_id;
        v_changed := array_append(v_changed, v_line.day);
    END LOOP;
    RETURN ARRAY(SELECT DISTINCT unnest(v_changed));
END;
$function$;

COMMENT ON FUNCTION payments.statement_missing IS
'Internal: updates the missing movements after the lines of p_days changed. Returns the days on which something changed.';
