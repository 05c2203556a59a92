-- Opens a case for each discrepancy, and resolves the cases whose discrepancy is gone. If a day has more than 200
-- (c_most) discrepancies of one kind, they share one case. A case that an operator has resolved is not opened again.
--
-- It books the provisional movements in the same step, so that an account never has a debt without its line's case.
--
-- Locks: each order whose account changes, then its case.
CREATE OR REPLACE FUNCTION payments.statement_cases(p_provider text, p_account text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    c_most    CONSTANT int := 200;
    -- Other kinds change no account, so an import need not lock their orders.
    c_kinds   CONSTANT text[] := payments.list_case_kinds(p_trait => 'affects_account');
    v_now     timestamptz := clock_timestamp();
    v_context jsonb := jsonb_build_object('provider', p_provider, 'account', nullif(p_account, ''));
    v_wanted  record;
    v_case    payments.cases;
    v_kept    text[] := ARRAY[]::text[];
    v_changed payments.cases[] := ARRAY[]::payments.cases[];
    v_booked  payments.movements[] := payments.statement_book(p_provider => p_provider, p_account => p_account);
BEGIN
    FOR v_wanted IN
        WITH differing AS MATERIALIZED (
            SELECT l.*, count(*) OVER (PARTITION BY l.day, l.difference) AS lines
              FROM (SELECT * FROM payments.statement_lines AS s
                     WHERE s.provider = p_provider AND s.account = p_account AND s.in_force AND s.difference <> 'awaited'
                    UNION ALL
                    SELECT * FROM payments.statement_list_funds_differences(
                        p_provider => p_provider, p_account => p_account, p_first => '-infinity', p_last => 'infinity')) AS l
        )
        SELECT d.difference AS kind, d.merchant, d.order_id, d.movement_id, coalesce(d.case_key, d.line_id)::text AS event_key,
               jsonb_strip_nulls(v_context || jsonb_build_object(
                   'day', d.day, 'currency', d.currency, 'amount', d.amount, 'known', d.known,
                   -- A fee may include a fraction of a cent, so it is written as a decimal string in major units.
                   'fee', CASE d.difference WHEN 'unexpected_fee' THEN trim_scale(d.fee / 100000.0)::text END,
                   'agreed_fee', CASE d.difference WHEN 'unexpected_fee' THEN trim_scale(d.agreed_fee / 100000.0)::text END,
                   'number', nullif(d.number, ''), 'trade_no', nullif(d.trade_no, ''), 'refund_no', nullif(d.refund_no, ''))) AS detail
          FROM differing AS d
         WHERE d.lines <= c_most
        UNION ALL
        SELECT d.difference, NULL, p_provider, NULL, to_char(d.day, 'YYYY-MM-DD'),
               jsonb_strip_nulls(v_context || jsonb_build_object('day', d.day, 'lines', d.lines))
          FROM differing AS d
         WHERE d.lines > c_most
         GROUP BY d.difference, d.day, d.lines
    LOOP
        v_kept := array_append(v_kept, v_wanted.kind || v_wanted.order_id || v_wanted.event_key);
        v_case := payments.statement_find_case(
            p_account => p_account, p_kind => v_wanted.kind, p_order_id => v_wanted.order_id, p_event_key => v_wanted.event_key);
        CONTINUE WHEN v_case.resolved_by IS NOT NULL OR v_case.resolved_at IS NULL AND v_case.detail = v_wanted.detail;
        v_case.merchant := coalesce(v_case.merchant, v_wanted.merchant, p_account);
        v_case.order_id := v_wanted.order_id;
        v_case.kind := v_wanted.kind;
        IF v_case.kind = ANY (c_kinds) THEN
            PERFORM 1 FROM payments.orders AS o
              WHERE o.merchant = v_case.merchant AND o.order_id = v_case.order_id FOR NO KEY UPDATE;
            v_changed := v_changed || v_case;
        END IF;
        IF v_case.case_id IS NULL THEN
            PERFORM payments.open_case(
                p_merchant => v_case.merchant, p_kind => v_wanted.kind, p_order_id => v_wanted.order_id,
                p_charge_id => v_wanted.movement_id, p_event_key => v_wanted.event_key, p_detail => v_wanted.detail);
        ELSE
            UPDATE payments.cases AS c
               SET resolved_at = NULL, reason = NULL, detail = v_wanted.detail
             WHERE c.merchant = v_case.merchant AND c.case_id = v_case.case_id AND c.resolved_by IS NULL;
        END IF;
    END LOOP;
    FOR v_case IN
        SELECT * FROM payments.cases AS c
         WHERE (p_account = '' OR c.merchant = p_account) AND c.resolved_at IS NULL AND c.detail ? 'day' AND c.detail ->> 'provider' = p_provider
           AND coalesce(c.detail ->> 'account', '') = p_account AND c.kind || c.order_id || c.event_key <> ALL (v_kept)
    LOOP
        IF v_case.kind = ANY (c_kinds) THEN
            PERFORM 1 FROM payments.orders AS o
              WHERE o.merchant = v_case.merchant AND o.order_id = v_case.order_id FOR NO KEY UPDATE;
            v_changed := v_changed || v_case;
        END IF;
        UPDATE payments.cases AS c SET resolved_at = v_now, reason = 'the statements no longer differ'
         WHERE c.merchant = v_case.merchant AND c.case_id = v_case.case_id AND c.resolved_at IS NULL;
    END LOOP;
    -- An account follows all of its lines at once. A refund without its reversal, for example, would seem an excess.
    FOR v_wanted IN
        SELECT c.merchant, c.order_id FROM unnest(v_changed) AS c
         UNION
        SELECT m.merchant, m.order_id FROM unnest(v_booked) AS m
         ORDER BY 1, 2
    LOOP
        PERFORM payments.settle_payments(p_merchant => v_wanted.merchant, p_order_id => v_wanted.order_id);
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.statement_cases IS
'Internal: makes the cases of an account follow its differences.';
