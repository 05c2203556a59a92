-- Appends an entry about an attempt to its order's journal.
CREATE OR REPLACE FUNCTION payments.write_journal(p_attempt payments.movements, p_event text, p_detail jsonb DEFAULT '{}')
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_detail jsonb := p_detail;
BEGIN
    IF p_attempt.kind = 'refund' THEN
        v_detail := v_detail || jsonb_build_object('refund_id', coalesce(p_attempt.retry_of, p_attempt.movement_id), 'amount', p_attempt.amount,
                                                   'attempt', nullif(p_attempt.attempt, 1));
    END IF;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (p_attempt.merchant, p_attempt.order_id, coalesce(p_attempt.of_id, p_attempt.movement_id), p_event, jsonb_strip_nulls(v_detail), v_now);
END;
$function$;

COMMENT ON FUNCTION payments.write_journal(payments.movements, text, jsonb) IS
'Internal: journals p_event, with the ID and amount of a refund.';
