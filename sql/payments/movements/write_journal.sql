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
    -- The timeline shows money that payonce did not move at the provider's date, if it learned of that much later.
    IF p_attempt.origin IN ('external', 'imported_paid') AND p_attempt.paid_at < v_now - interval '1 minute'
        AND p_event IN ('charge_succeeded', 'payment_held', 'refund_succeeded', 'dispute_opened')
    THEN
        v_detail := v_detail || jsonb_build_object('occurred_at', p_attempt.paid_at);
    END IF;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (p_attempt.merchant, p_attempt.order_id, coalesce(p_attempt.of_id, p_attempt.movement_id), p_event, jsonb_strip_nulls(v_detail), v_now);
    -- update_summaries rereads only recent attempts, so a change to an older attempt must be queued for it. The header
    -- of update_summaries explains the two minutes.
    --
    -- With p_reindex, update_summaries also adds the order's metadata to the search index again. A refund can bring
    -- new metadata, and so can a later request that reuses an attempt (resume_movement). In these two cases,
    -- p_attempt.token is not null.
    IF p_attempt.created_at < v_now - interval '2 minutes' THEN
        PERFORM payments.note_late_change(
            p_merchant => p_attempt.merchant, p_order_id => p_attempt.order_id,
            p_started_at => coalesce(CASE WHEN p_attempt.kind = 'charge' THEN payments.charge_time(p_charge_id => p_attempt.movement_id) END,
                                     p_attempt.created_at),
            p_reindex => p_attempt.token IS NOT NULL AND p_attempt.metadata IS NOT NULL);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.write_journal(payments.movements, text, jsonb) IS
'Internal: journals p_event, with the ID and amount of a refund.';
