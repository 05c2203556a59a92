-- Reports whether a funds report seems to be for the wrong one of a merchant's accounts. A WeChat Pay merchant has a
-- basic account, which takes the payments, and may also have an operating account and a fee account. A funds report
-- does not name its account, and mixing the reports of different accounts would make the stored balances wrong.
CREATE OR REPLACE FUNCTION payments.statement_is_stray(p_import payments.statement_imports)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_lines record;
    v_near  bigint[];
BEGIN
    SELECT min(l.day) AS first_day, max(l.day) AS last_day,
           bool_or(l.kind IN ('payment', 'refund') OR (
               SELECT true FROM payments.statement_lines AS v
                WHERE v.line_key = l.line_key AND v.in_force AND v.import_id <> l.import_id LIMIT 1) IS NOT NULL) AS familiar
      INTO v_lines
      FROM payments.statement_lines AS l
     WHERE l.day BETWEEN p_import.first_day AND p_import.last_day AND l.provider = p_import.provider AND l.import_id = p_import.import_id
       AND l.balance IS NOT NULL;
    IF v_lines.familiar IS NOT FALSE THEN
        RETURN false;
    END IF;
    v_near := ARRAY(
        (SELECT b.closing FROM payments.statement_balances AS b
          WHERE b.day <= v_lines.first_day AND b.provider = p_import.provider AND b.account = p_import.account ORDER BY b.day DESC LIMIT 1)
        UNION ALL
        (SELECT b.opening FROM payments.statement_balances AS b
          WHERE b.day >= v_lines.last_day AND b.provider = p_import.provider AND b.account = p_import.account ORDER BY b.day LIMIT 1));
    RETURN cardinality(v_near) > 0 AND NOT EXISTS (
        SELECT 1 FROM payments.statement_lines AS l
         WHERE l.day BETWEEN p_import.first_day AND p_import.last_day AND l.provider = p_import.provider AND l.import_id = p_import.import_id
           AND ARRAY[l.balance, l.balance - l.settled] && v_near);
END;
$function$;

COMMENT ON FUNCTION payments.statement_is_stray IS
'Internal: whether a new funds report has no payment, refund or known line, and continues no known balance.';
