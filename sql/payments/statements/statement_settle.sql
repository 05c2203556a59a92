-- Looks again at all that differs at a provider: what was booked a day later, or
-- known here later, is no difference any more.
CREATE OR REPLACE FUNCTION payments.statement_settle(p_provider text)
RETURNS date[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_line payments.statement_lines;
    v_now  payments.statement_lines;
    v_days date[] := ARRAY[]::date[];
BEGIN
    FOR v_line IN
        SELECT l.* FROM payments.statement_lines AS l WHERE l.provider = p_provider AND l.difference IS NOT NULL ORDER BY l.day, l.at
    LOOP
        IF v_line.difference IN ('missing_payment', 'missing_refund') THEN
            DELETE FROM payments.statement_lines AS l
             WHERE l.day = v_line.day AND l.provider = p_provider AND l.line_id = v_line.line_id
               AND (EXISTS (SELECT FROM payments.statement_lines AS s
                             WHERE s.movement_id = l.movement_id AND s.line_id <> l.line_id)
                    OR NOT EXISTS (SELECT FROM payments.movements AS m
                                    WHERE m.order_id = l.order_id AND m.movement_id = l.movement_id AND m.status = 'succeeded'));
            CONTINUE WHEN NOT FOUND;
        ELSE
            v_now := payments.statement_find(p_line => v_line);
            CONTINUE WHEN v_now IS NOT DISTINCT FROM v_line;
            UPDATE payments.statement_lines AS l
               SET difference = v_now.difference, known = v_now.known, movement_id = v_now.movement_id, order_id = v_now.order_id
             WHERE l.day = v_line.day AND l.provider = p_provider AND l.line_id = v_line.line_id;
        END IF;
        IF v_line.day <> ALL (v_days) THEN
            v_days := v_days || v_line.day;
        END IF;
    END LOOP;
    RETURN v_days;
END;
$function$;

COMMENT ON FUNCTION payments.statement_settle(text) IS
'Internal: compares again each line of a provider''s that differs. Returns the days on which something changed.';
