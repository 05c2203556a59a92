-- Claims the job of reading a provider account's event list. Only one server reads the list at a time, because all
-- servers share the account's rate limit.
--
-- The provider's event list may be read twice. The first reading starts as soon as the recovery window opens, and
-- restores most lost payments. But a payment can take up to p_lag to appear in the list. So recovery also needs a
-- final reading: one that begins at least p_lag after the loss of commits was detected.
CREATE OR REPLACE FUNCTION payments.claim_list(
    p_detected_at timestamptz,
    p_provider    text,
    p_account     text,
    p_required    boolean,
    p_reader      text,
    p_lease       interval,
    p_node        text DEFAULT '',
    p_lag         interval DEFAULT '0'
)
RETURNS TABLE (state text, since timestamptz)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_window payments.recovery := payments.get_recovery();
BEGIN
    IF p_node <> '' THEN
        PERFORM payments.require_local(p_merchant => p_node);
    END IF;
    state := 'over';
    IF v_window.detected_at = p_detected_at THEN
        PERFORM payments.add_list(p_window => v_window, p_list => p_provider || '/' || p_account, p_required => p_required);
        UPDATE payments.recovery_lists AS l SET reader = p_reader, began_at = v_now, due_at = v_now + p_lease
         WHERE l.detected_at = p_detected_at AND l.account = p_account AND l.provider = p_provider AND (l.due_at <= v_now OR l.reader = p_reader)
        RETURNING CASE WHEN p_lag > interval '0' AND v_now < p_detected_at + p_lag THEN 'claimed_early' ELSE 'claimed' END, l.since
             INTO state, since;
        IF NOT FOUND THEN
            SELECT CASE WHEN l.due_at IS NULL THEN 'finished' WHEN l.is_read THEN 'read' ELSE 'unread' END INTO state
              FROM payments.recovery_lists AS l WHERE l.detected_at = p_detected_at AND l.account = p_account AND l.provider = p_provider;
        END IF;
    END IF;
    RETURN NEXT;
END;
$function$;

COMMENT ON FUNCTION payments.claim_list(timestamptz, text, text, boolean, text, interval, text, interval) IS
'Claims an account''s event list. state: claimed, make the final reading from since and call report_list; claimed_early, the same, but the
reading is not final; unread, another server has the list or it is not due; read, it is applied, but still claimed; finished;
over, that is not the open window. On Citus, p_node selects the worker.';
