-- Ends the reading of a statement: compares what payonce has of its days, sums them
-- and opens a case for each difference.
CREATE OR REPLACE FUNCTION payments.statement_end(p_provider text, p_funds boolean, p_days date[], p_whole boolean, p_zone text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_days  date[] := p_days;
    v_first date;
    v_last  date;
BEGIN
    IF NOT p_funds THEN
        v_days := v_days || payments.statement_settle(p_provider => p_provider);
    END IF;
    INSERT INTO payments.statements (provider, day, funds, imported_at)
    SELECT p_provider, d.day, p_funds, clock_timestamp()
      FROM unnest(p_days) AS d (day)
     WHERE p_whole OR p_funds OR payments.statement_covers(p_provider => p_provider, p_zone => p_zone, p_day => d.day)
    ON CONFLICT (provider, day, funds) DO UPDATE SET imported_at = excluded.imported_at;
    IF NOT p_funds THEN
        -- From the day before, whose late payments these days may have had, to the last
        -- one that a later one follows.
        SELECT coalesce(max(t.day) FILTER (WHERE t.day < d.first), d.first), least(max(t.day) - 1, d.last) INTO v_first, v_last
          FROM (SELECT min(u.day), max(u.day) FROM unnest(p_days) AS u (day)) AS d (first, last)
          JOIN payments.statements AS t ON t.provider = p_provider AND NOT t.funds
         GROUP BY d.first, d.last;
        v_days := v_days || payments.statement_missing(p_provider => p_provider, p_zone => p_zone, p_first => v_first, p_last => v_last);
    END IF;
    PERFORM payments.statement_sum(p_provider => p_provider, p_days => v_days);
    PERFORM payments.statement_cases(p_provider => p_provider);
END;
$function$;

COMMENT ON FUNCTION payments.statement_end(text, boolean, date[], boolean, text) IS
'Ends the reading of a file whose lines statement_add has stored in the same transaction. p_funds: it has the changes of a balance,
and another file lists the payments; p_days: the days that it is of; p_whole: it surely has all of them, and not only some payments;
p_zone: where the provider counts days.';
