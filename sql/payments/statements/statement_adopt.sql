-- Upgrades the statement lines that schema version 7 stored, for the days around a new import. It does two things:
--   - It links the old lines to their import, because they have no import_id.
--   - If an old line and a new line are about the same transaction, it copies the new line's line_key to the old line.
--     Old lines lack some of the IDs from which that key is derived, so the transaction would otherwise count twice.
CREATE OR REPLACE FUNCTION payments.statement_adopt(p_import payments.statement_imports)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_old payments.statement_imports;
BEGIN
    FOR v_old IN
        SELECT * FROM payments.statement_imports AS i
         WHERE i.account = p_import.account AND i.provider = p_import.provider AND i.source = 'upgrade' AND NOT i.funds
           AND i.last_day BETWEEN p_import.first_day - 1 AND p_import.last_day + 1
    LOOP
        UPDATE payments.statement_lines AS l
           SET import_id = v_old.import_id, line_key = l.line_id
         WHERE l.day = v_old.last_day AND l.provider = v_old.provider AND l.import_id IS NULL
           AND starts_with(l.difference, 'missing_') IS NOT TRUE;
    END LOOP;
    IF NOT FOUND OR p_import.source = 'upgrade' THEN
        RETURN;
    END IF;
    WITH paired AS MATERIALIZED (
        SELECT l.ctid AS row_id, bool_or(l.line_key = l.line_id) OVER same AS has_old,
               (min(l.line_key::text) FILTER (WHERE l.import_id = p_import.import_id) OVER same)::uuid AS new_key
          FROM payments.statement_lines AS l
         WHERE l.day BETWEEN p_import.first_day - 1 AND p_import.last_day + 1 AND l.provider = p_import.provider
           AND (l.line_key = l.line_id OR l.import_id = p_import.import_id AND NOT l.mirrored AND NOT l.repeated)
        WINDOW same AS (PARTITION BY l.kind, l.trade_no, sign(l.amount), CASE WHEN l.kind = 'refund' THEN l.refund_no END,
                                     CASE WHEN l.trade_no = '' THEN concat_ws(' ', l.day, l.number, l.amount) END)
    )
    UPDATE payments.statement_lines AS l
       SET line_key = CASE WHEN l.line_key = l.line_id THEN p.new_key ELSE l.line_key END, in_force = l.in_force AND l.line_key = l.line_id
      FROM paired AS p
     WHERE l.ctid = p.row_id AND p.has_old AND p.new_key IS NOT NULL;
END;
$function$;

COMMENT ON FUNCTION payments.statement_adopt IS
'Internal: prepares the lines of schema version 7 around the days of an import for statement_elect.';
