-- Makes an account's provisional movements follow its statements. Each line in force that shows money which the
-- provider has not reported itself has one such movement. A movement goes when its line is undone, replaced or matched.
-- It stays if its day's lines were deleted.
--
-- Locks: each order whose movements change. The caller holds the import lock, and settles the orders that are returned.
CREATE OR REPLACE FUNCTION payments.statement_book(p_provider text, p_account text)
RETURNS payments.movements[]
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    c_kinds   CONSTANT text[] := ARRAY['provisional_charge', 'provisional_refund', 'provisional_refund_reversal',
                                       'provisional_dispute', 'provisional_dispute_reversal'];
    v_line    payments.statement_lines;
    v_lines   payments.statement_lines[];
    v_wanted  jsonb;
    v_kept    jsonb;
    v_row     payments.movements;
    v_changed payments.movements[] := ARRAY[]::payments.movements[];
BEGIN
    SELECT array_agg(s.line ORDER BY s.kind <> 'payment', s.at), jsonb_object_agg(s.id, s.facts)
      INTO v_lines, v_wanted
      FROM (SELECT l, l.kind, l.at,
                   payments.derive_provisional_id(p_day => l.day, p_key => coalesce(l.case_key, l.line_id)::text),
                   jsonb_build_array(abs(l.amount), CASE WHEN l.kind = 'refund' THEN l.movement_id END),
                   sum(l.amount) OVER (PARTITION BY l.kind, l.trade_no, l.number)
              FROM payments.statement_lines AS l
             WHERE l.provider = p_provider AND l.account = p_account AND l.in_force AND l.amount <> 0
               AND l.difference IN ('unknown_payment', 'paid_twice', 'unknown_refund', 'refund_failed', 'disputed')
           ) AS s (line, kind, at, id, facts, total)
     WHERE s.kind <> 'payment' OR (s.line).amount > 0 AND s.total > 0; -- A later line may reverse a payment.

    FOR v_row IN
        SELECT * FROM payments.movements AS m
         WHERE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
           AND m.kind COLLATE "C" = ANY (c_kinds)
           AND (m.provider = p_provider AND m.account = p_account) IS TRUE
    LOOP
        CONTINUE WHEN v_wanted -> v_row.movement_id = jsonb_build_array(
            v_row.amount, CASE WHEN starts_with(v_row.kind, 'provisional_refund') THEN v_row.named_id END);
        CONTINUE WHEN NOT EXISTS (
            SELECT 1 FROM payments.statement_lines AS l
             WHERE l.day = date '2000-01-01' + split_part(v_row.movement_id, '_', 2)::int AND l.provider = p_provider);
        PERFORM payments.remove_provisional(p_movement => v_row);
        v_changed := v_changed || v_row;
    END LOOP;

    SELECT jsonb_object_agg(m.movement_id, true) INTO v_kept
      FROM payments.movements AS m
     WHERE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
       AND m.kind COLLATE "C" = ANY (c_kinds)
       AND (m.provider = p_provider AND m.account = p_account) IS TRUE;
    FOREACH v_line IN ARRAY coalesce(v_lines, ARRAY[]::payments.statement_lines[]) LOOP
        CONTINUE WHEN v_kept ? payments.derive_provisional_id(
            p_day => v_line.day, p_key => coalesce(v_line.case_key, v_line.line_id)::text);
        v_row := payments.statement_book_line(p_line => v_line);
        IF v_row.of_id IS NOT NULL THEN
            v_changed := v_changed || v_row;
        END IF;
    END LOOP;
    RETURN v_changed;
END;
$function$;

COMMENT ON FUNCTION payments.statement_book(text, text) IS
'Internal: adds and removes provisional movements. Returns those that have changed an account.';
