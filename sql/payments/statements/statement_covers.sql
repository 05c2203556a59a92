-- Records the days for which a complete statement has been imported. Imports that were replaced or undone are ignored.
--
-- Some statement files cover one settlement batch, which may hold just a few of a day's payments. If a day has only
-- such files, the number of our payments in them decides. It must be at least half the number of successful charges
-- that payonce recorded for that day.
CREATE OR REPLACE FUNCTION payments.statement_covers(p_provider text, p_account text, p_zone text, p_days date[])
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_day    record;
    v_begins timestamptz;
    v_ends   timestamptz;
    v_paid   bigint;
BEGIN
    FOR v_day IN
        SELECT d.day, i.funds, bool_and(i.batch) AS batch, max(i.imported_at) AS imported_at
          FROM payments.statement_imports AS i, unnest(i.complete_days) AS d (day)
         WHERE i.account = p_account AND i.provider = p_provider AND i.status = 'active' AND d.day = ANY (p_days)
         GROUP BY d.day, i.funds
    LOOP
        IF v_day.batch THEN
            v_begins := v_day.day::timestamp AT TIME ZONE p_zone;
            v_ends := (v_day.day + 1)::timestamp AT TIME ZONE p_zone;
            SELECT count(*) INTO v_paid
              FROM payments.movements AS m
             WHERE m.created_at >= v_begins AND m.created_at < v_ends AND m.updated_at < v_ends
               AND m.provider = p_provider AND m.account = p_account AND m.kind = 'charge' AND m.status = 'succeeded';
            CONTINUE WHEN v_paid > 2 * (
                SELECT count(*) FROM payments.statement_lines AS l
                 WHERE l.day = v_day.day AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.kind = 'payment'
                   AND l.amount > 0 AND (l.known IS NOT NULL OR l.difference IS NOT NULL));
        END IF;
        INSERT INTO payments.statements (provider, account, day, funds, imported_at)
        VALUES (p_provider, p_account, v_day.day, v_day.funds, v_day.imported_at);
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.statement_covers IS
'Internal: fills payments.statements for p_days, whose rows the caller has deleted.';
