-- After a loss of commits, a server reads each provider account's list of events to find lost payments. This function
-- records that server's progress, and extends or ends its lease on the list.
--
-- A payment takes some time to appear in the list. If the server began reading very soon after the loss was detected,
-- it may have missed the last payments before the loss. A second pass is then scheduled (see claim_list). Until that
-- pass is done, the list counts as unread: the debits and refunds that need it keep waiting, and so does
-- `payonce recover --wait`.
--
-- Locks: the recovery window, then the list's row. track_recovery locks them in the same order.
CREATE OR REPLACE FUNCTION payments.report_list(
    p_detected_at timestamptz,
    p_provider    text,
    p_account     text,
    p_reader      text,
    p_outcome     text,
    p_wait        interval,
    p_error       text DEFAULT NULL,
    p_node        text DEFAULT ''
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_name     text := p_provider || '/' || p_account;
    v_required boolean;
    v_began_at timestamptz;
    v_failures int;
    v_error    text;
    v_due_at   timestamptz;
BEGIN
    IF p_node <> '' THEN
        PERFORM payments.require_local(p_merchant => p_node);
    END IF;
    PERFORM 1 FROM payments.recoveries AS r WHERE r.detected_at = p_detected_at AND r.ended_at IS NULL FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    SELECT l.required, l.began_at, l.failures, l.error INTO v_required, v_began_at, v_failures, v_error
      FROM payments.recovery_lists AS l
     WHERE l.detected_at = p_detected_at AND l.account = p_account AND l.provider = p_provider AND l.reader = p_reader FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN false;
    END IF;

    IF p_outcome = 'reading' THEN
        v_due_at := v_now + p_wait;
    ELSIF p_outcome = 'failed' THEN
        -- Try again after a growing pause, or after the provider's Retry-After if that is longer. If the list is the
        -- only way to find the account's lost payments (v_required), the account's debits and refunds are waiting for
        -- it, so the pause stops growing at 15 seconds.
        v_due_at := v_now + greatest(least(p_wait, interval '1 hour'), least(interval '1 second' * (pow(2, least(v_failures, 12)) - 1),
                                         CASE WHEN v_required THEN interval '15 seconds' ELSE interval '1 hour' END));
        v_failures := v_failures + 1;
        v_error := left(p_error, 300);
    ELSIF p_wait > interval '0' AND v_began_at < p_detected_at + p_wait THEN
        v_due_at := p_detected_at + p_wait;
        v_error := NULL;
    ELSE
        -- The final reading is complete, so the account's debits and refunds no longer wait for it.
        UPDATE payments.recoveries AS r SET listed = r.listed || v_name
         WHERE r.detected_at = p_detected_at AND v_name <> ALL (r.listed);
        UPDATE payments.recovery_lists AS l SET is_read = true
         WHERE l.detected_at <= p_detected_at AND l.account = p_account AND l.provider = p_provider;
        v_error := NULL;
    END IF;
    UPDATE payments.recovery_lists AS l
       SET reader = CASE WHEN p_outcome = 'reading' THEN p_reader END, failures = v_failures, error = v_error, due_at = v_due_at
     WHERE l.detected_at = p_detected_at AND l.account = p_account AND l.provider = p_provider;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.report_list(timestamptz, text, text, text, text, interval, text, text) IS
'p_outcome, with the meaning of p_wait: reading (the new lease); failed (the provider''s Retry-After); read (p_lag of claim_list).
Any other outcome counts as read. False: the caller no longer has the list.';
