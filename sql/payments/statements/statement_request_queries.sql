-- Queues a provider query for statement lines that differ from payonce's records. The caller selects the lines by
-- setting their queried_at to p_now. The reconciler makes the queries. Only the provider's response can change or
-- restore a payment; a statement line alone never does.
--
-- Locks: the rows of the attempts that get a status query.
CREATE OR REPLACE FUNCTION payments.statement_request_queries(p_provider text, p_account text, p_now timestamptz)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_line    payments.statement_lines;
    v_attempt payments.movements;
BEGIN
    FOR v_line IN
        SELECT * FROM payments.statement_lines AS l
         WHERE l.provider = p_provider AND l.account = p_account AND l.in_force AND l.difference IS NOT NULL AND l.queried_at = p_now
         ORDER BY l.at
    LOOP
        IF v_line.kind IN ('dispute', 'dispute_won') THEN
            PERFORM payments.request_status_query(
                p_attempt => (payments.statement_find_attempt(p_line => v_line)).charge);
        ELSIF v_line.movement_id IS NULL THEN
            PERFORM payments.request_reference_lookup(
                p_account => p_account, p_provider => p_provider, p_number => v_line.number, p_trade_no => v_line.trade_no,
                p_refund_number => CASE WHEN v_line.kind = 'refund' THEN v_line.refund_no END,
                p_refund_amount => CASE WHEN v_line.kind = 'refund' THEN v_line.amount END);
        ELSE
            SELECT * INTO v_attempt FROM payments.movements AS m WHERE m.merchant = v_line.merchant AND m.movement_id = v_line.movement_id;
            PERFORM payments.request_status_query(p_attempt => v_attempt);
        END IF;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.statement_request_queries IS
'Internal: queues a status query or a look-up for each line that asked for one at p_now.';
