-- Matches an account's statement lines against payonce's records. It takes only the lines that are new or have a
-- difference. A line's result can depend on a later line of the same attempt, such as its reversal, so the lines that
-- still differ get a second pass.
CREATE OR REPLACE FUNCTION payments.statement_settle(p_provider text, p_account text, p_zone text, p_now timestamptz)
RETURNS date[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_old  payments.statement_lines;
    v_new  payments.statement_lines;
    v_days date[] := ARRAY[]::date[];
BEGIN
    FOR v_pass IN 1..2 LOOP
        FOR v_old IN
            SELECT * FROM payments.statement_lines AS l
             WHERE l.provider = p_provider AND l.account = p_account AND l.in_force AND l.difference IS NOT NULL
               AND NOT starts_with(l.difference, 'missing_')
             ORDER BY l.at, l.line_id
        LOOP
            v_new := payments.statement_match(p_line => v_old, p_zone => p_zone, p_now => p_now);
            CONTINUE WHEN v_new IS NOT DISTINCT FROM v_old;
            UPDATE payments.statement_lines AS l
               SET difference = v_new.difference, known = v_new.known, movement_id = v_new.movement_id, merchant = v_new.merchant,
                   order_id = v_new.order_id, queried_at = v_new.queried_at,
                   -- Several imports may contain this line. Key its case by the first copy, so that all share one
                   -- case.
                   case_key = (SELECT v.line_id FROM payments.statement_lines AS v WHERE v.line_key = v_old.line_key ORDER BY v.import_id LIMIT 1)
             WHERE l.day = v_old.day AND l.provider = p_provider AND l.line_id = v_old.line_id;
            IF v_old.day <> ALL (v_days) THEN
                v_days := v_days || v_old.day;
            END IF;
        END LOOP;
        EXIT WHEN cardinality(v_days) = 0;
    END LOOP;
    RETURN v_days;
END;
$function$;

COMMENT ON FUNCTION payments.statement_settle IS
'Internal: updates the differences of an account. Returns the days on which something changed.';
