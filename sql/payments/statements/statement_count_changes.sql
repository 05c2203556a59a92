-- Counts the lines of an import whose settled amount or fee differs from that in an earlier import. This tells the
-- operator how many lines the new import overrides.
CREATE OR REPLACE FUNCTION payments.statement_count_changes(p_import_id bigint)
RETURNS bigint
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_import payments.statement_imports;
BEGIN
    SELECT * INTO v_import FROM payments.statement_imports AS i WHERE i.import_id = p_import_id;
    RETURN (SELECT count(DISTINCT l.line_key)
              FROM payments.statement_lines AS l
             WHERE l.day BETWEEN v_import.first_day - 1 AND v_import.last_day + 1 AND l.provider = v_import.provider AND NOT l.in_force
               AND (SELECT (n.settled, n.fee) <> (l.settled, l.fee) FROM payments.statement_lines AS n
                     WHERE n.line_key = l.line_key AND n.import_id = p_import_id LIMIT 1)
               AND (SELECT i.status <> 'undone' FROM payments.statement_imports AS i WHERE i.import_id = l.import_id));
END;
$function$;

COMMENT ON FUNCTION payments.statement_count_changes IS
'How many lines of an import have other amounts in an earlier import.';
