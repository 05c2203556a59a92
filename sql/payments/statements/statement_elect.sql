-- A line of a provider's statement can be imported several times, so it can have several versions. This function
-- chooses the version that counts, and sets its in_force. It ignores imports that were replaced or undone, and narrows
-- the other versions down in three steps:
--   1. Keep those whose settled amount and fee equal the newest version's.
--   2. Of those, keep the ones from the most detailed report.
--   3. Of those, take the one with the earliest day.
-- The newest import thus decides the amounts, but a less detailed report does not win just by being newer.
CREATE OR REPLACE FUNCTION payments.statement_elect(p_import payments.statement_imports)
RETURNS date[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_days      date[];
    v_movements text[];
BEGIN
    PERFORM payments.statement_adopt(p_import => p_import);
    WITH changed AS (
        UPDATE payments.statement_lines AS l
           SET in_force = NOT l.in_force
         WHERE l.ctid = ANY (ARRAY(
               SELECT ranked.row_id
                 FROM payments.statement_lines AS own
                CROSS JOIN LATERAL (
                      SELECT v.row_id, v.in_force, v.active AND 1 = row_number() OVER (
                                 ORDER BY v.active DESC, v.agrees DESC, v.detail DESC, v.day, v.import_id DESC, v.line_id) AS wins
                        FROM (SELECT s.ctid AS row_id, s.in_force, s.detail, s.day, s.import_id, s.line_id, i.active,
                                     ARRAY[s.settled, s.fee] = first_value(ARRAY[s.settled, s.fee])
                                         OVER (ORDER BY i.active DESC, s.import_id DESC) AS agrees
                                FROM payments.statement_lines AS s,
                                     LATERAL (SELECT r.status = 'active' FROM payments.statement_imports AS r
                                               WHERE r.import_id = s.import_id LIMIT 1) AS i (active)
                               WHERE s.line_key = own.line_key) AS v) AS ranked
                WHERE own.day BETWEEN p_import.first_day AND p_import.last_day AND own.provider = p_import.provider
                  AND own.import_id = p_import.import_id AND NOT (own.in_force AND p_import.status = 'active')
                  AND ranked.in_force <> ranked.wins))
        RETURNING l.day, l.movement_id
    )
    SELECT array_agg(DISTINCT c.day), array_agg(c.movement_id) INTO v_days, v_movements FROM changed AS c;

    -- A statement can list a payment or refund in one line and reverse it in another. Whether either line is a
    -- discrepancy depends on the other. So if the query above changed which version of either line counts, both must
    -- be matched again. The value 'unsettled' tells statement_settle to do that.
    UPDATE payments.statement_lines AS l
       SET difference = 'unsettled'
     WHERE l.movement_id = ANY (v_movements) AND l.movement_id IS NOT NULL AND l.account = p_import.account
       AND l.in_force AND l.difference IS NULL
       AND (SELECT true FROM payments.statement_lines AS s WHERE s.movement_id = l.movement_id AND sign(s.amount) = -sign(l.amount) LIMIT 1);
    RETURN v_days || p_import.complete_days || ARRAY(
        SELECT DISTINCT l.day FROM payments.statement_lines AS l
         WHERE l.day BETWEEN p_import.first_day AND p_import.last_day AND l.provider = p_import.provider AND l.import_id = p_import.import_id);
END;
$function$;

COMMENT ON FUNCTION payments.statement_elect IS
'Internal: applies an import that was added, replaced, restored or undone. Returns the affected days.';
