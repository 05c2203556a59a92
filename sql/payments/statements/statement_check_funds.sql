-- Checks the funds report of each day in p_days. A funds report lists every change to the account's balance. Its
-- running balance must have no gaps, and its lines must match those of the payments report.
--
-- Days that were imported before an upgrade may never have been checked. Each call also checks one month of those
-- days, starting with the newest month.
CREATE OR REPLACE FUNCTION payments.statement_check_funds(p_provider text, p_account text, p_zone text, p_days date[])
RETURNS date[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_imports   bigint[];
    v_backlog   date;
    v_days      date[];
    v_day       date;
    v_lines     record;
    v_matched   boolean;
    v_currency  text;
    v_rounding  bigint;
BEGIN
    v_imports := ARRAY(SELECT i.import_id FROM payments.statement_imports AS i
                        WHERE i.account = p_account AND i.provider = p_provider AND i.funds AND i.lines > 0 AND i.status = 'active');
    SELECT max(t.day) INTO v_backlog
      FROM payments.statements AS t
     WHERE t.provider = p_provider AND t.account = p_account AND t.funds AND t.matched IS NULL AND t.day <> ALL (p_days);
    v_days := p_days || ARRAY(
        SELECT t.day FROM payments.statements AS t
         WHERE t.provider = p_provider AND t.account = p_account AND t.funds AND t.matched IS NULL
           AND t.day > v_backlog - extract(day FROM v_backlog)::int);
    IF cardinality(v_days) = 0
        OR NOT EXISTS (SELECT 1 FROM payments.statement_imports AS i WHERE i.account = p_account AND i.provider = p_provider AND i.funds)
    THEN
        RETURN ARRAY[]::date[];
    END IF;

    FOR v_day IN SELECT DISTINCT unnest(v_days) ORDER BY 1 LOOP
        -- The payments report cannot be compared with the funds report if a line has no settled amount (schema version
        -- 7 stored none), or if a line of the funds report has no balance.
        SELECT count(*) AS stored, array_agg(DISTINCT l.fee_in) FILTER (WHERE l.balance IS NOT NULL) AS currencies,
               bool_or(l.settled IS NULL OR l.balance IS NULL AND l.import_id = ANY (v_imports)) AS incomparable
          INTO v_lines
          FROM payments.statement_lines AS l
         WHERE l.day = v_day AND l.provider = p_provider AND l.account = p_account AND l.in_force
           AND starts_with(l.difference, 'missing_') IS NOT TRUE;
        v_rounding := 0;
        IF v_lines.stored = 0 AND v_day <> ALL (p_days) AND (
            EXISTS (SELECT 1 FROM payments.statement_balances AS b WHERE b.day = v_day AND b.provider = p_provider AND b.account = p_account)
            OR EXISTS (SELECT 1 FROM payments.statement_sums AS s
                        WHERE s.day = v_day AND s.provider = p_provider AND s.account = p_account AND s.entries > 0))
        THEN
            v_matched := false; -- The day's lines were deleted, so its balances cannot be computed again and must stay.
        ELSE
            -- Compare the payments report with the funds report only if both are complete for the day. For the funds
            -- report, two special rules apply:
            --   - An import made under schema version 7 (source = 'upgrade') never counts as complete, because that
            --     version stored no funds lines for payments.
            --   - An operator can declare that a day was empty. That counts as a complete funds report only once the
            --     account has at least one funds report that contains lines.
            v_matched := v_lines.incomparable IS NOT TRUE
                AND EXISTS (SELECT 1 FROM payments.statements AS t
                             WHERE t.provider = p_provider AND t.account = p_account AND t.day = v_day AND NOT t.funds)
                AND EXISTS (SELECT 1 FROM payments.statement_imports AS i
                             WHERE i.account = p_account AND i.provider = p_provider AND i.last_day >= v_day AND i.funds
                               AND i.status = 'active' AND v_day = ANY (i.complete_days) AND i.source <> 'upgrade'
                               AND (i.source <> 'declaration' OR cardinality(v_imports) > 0));
            DELETE FROM payments.statement_balances AS b WHERE b.day = v_day AND b.provider = p_provider AND b.account = p_account;
            DELETE FROM payments.statement_leftovers AS o WHERE o.day = v_day AND o.provider = p_provider AND o.account = p_account;
            FOREACH v_currency IN ARRAY coalesce(v_lines.currencies, ARRAY[]::text[]) LOOP
                PERFORM payments.statement_follow_balance(
                    p_provider => p_provider, p_account => p_account, p_day => v_day, p_currency => v_currency, p_complete => v_matched);
            END LOOP;
            IF v_matched AND v_lines.stored > 0 THEN
                v_rounding := payments.statement_match_funds(p_provider => p_provider, p_account => p_account, p_day => v_day);
            END IF;
        END IF;
        UPDATE payments.statements AS t
           SET matched = v_matched, rounding = v_rounding
         WHERE t.provider = p_provider AND t.account = p_account AND t.day = v_day AND t.funds;
    END LOOP;

    -- A day's opening balance must equal the previous closing balance. Check this only within a run of consecutive days
    -- whose payments report and funds report have been compared. On any other day, money may have moved unseen.
    DELETE FROM payments.statement_leftovers AS o WHERE o.provider = p_provider AND o.account = p_account AND o.state = 'opening_gap';
    INSERT INTO payments.statement_leftovers (day, provider, account, line_id, state, item, funds, kind, at, currency, amount)
    SELECT g.day, p_provider, p_account, md5('opening ' || g.currency)::uuid, 'opening_gap', 'opening ' || to_char(g.day, 'YYYY-MM-DD'),
           true, 'other', g.day::timestamp AT TIME ZONE p_zone, g.currency, g.gap
      FROM (SELECT b.day, b.currency, b.opening - lag(b.closing) OVER (PARTITION BY r.run, b.currency ORDER BY b.day) AS gap
              FROM (SELECT t.day, t.day - (row_number() OVER (ORDER BY t.day))::int AS run
                      FROM payments.statements AS t
                     WHERE t.provider = p_provider AND t.account = p_account AND t.matched) AS r
              JOIN payments.statement_balances AS b ON b.day = r.day AND b.provider = p_provider AND b.account = p_account) AS g
     WHERE g.gap <> 0;
    RETURN payments.statement_judge_leftovers(p_provider => p_provider, p_account => p_account, p_zone => p_zone, p_days => v_days);
END;
$function$;

COMMENT ON FUNCTION payments.statement_check_funds IS
'Internal: updates the balances and leftovers after the lines of p_days changed. Returns the days whose fees changed.';
