-- Opens a recovery window, and sends merchants the event recovery_started. After a crash, the window may already exist
-- as a provisional one, while the servers check whether their commits survived (decide_recovery). This function then
-- makes it final. If an earlier window is still open, the new window replaces it and takes over its remaining work.
--
-- The caller has locked the row of guard.continuity.
CREATE OR REPLACE FUNCTION payments.add_recovery(p_detected_at timestamptz, p_since timestamptz)
RETURNS payments.recovery
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_since    timestamptz;
    v_merchant text;
    v_window   payments.recovery;
BEGIN
    -- `since` is the start of the period in which commits may have been lost. If the new window replaces an open one,
    -- it must cover both periods, so it takes the earlier `since`. This is not needed if the old window is narrowed
    -- (narrowed_at), that is, open only for accounts and orders that could not be checked yet. Those checks are
    -- already queued in recovery_lists and order_lookups.
    SELECT least(p_since, p_detected_at, min(r.since)) INTO v_since FROM payments.recoveries AS r WHERE r.ended_at IS NULL AND r.narrowed_at IS NULL;
    INSERT INTO payments.recoveries AS r (detected_at, since) VALUES (p_detected_at, v_since)
    ON CONFLICT (detected_at) DO UPDATE SET awaited = NULL WHERE r.awaited IS NOT NULL;
    IF FOUND THEN
        DELETE FROM payments.recoveries AS r WHERE r.ended_at IS NULL AND r.awaited IS NOT NULL;
        UPDATE payments.recoveries AS r SET ended_at = p_detected_at WHERE r.ended_at IS NULL AND r.detected_at <> p_detected_at;
        FOR v_merchant IN SELECT DISTINCT k.merchant FROM payments.api_keys AS k WHERE k.key_hash > '' AND k.revoked_at IS NULL LOOP
            CONTINUE WHEN NOT payments.is_local(p_merchant => v_merchant);
            PERFORM payments.emit_event(p_merchant => v_merchant, p_order_id => '', p_kind => 'recovery_started',
                                        p_reference => to_char(p_detected_at AT TIME ZONE 'UTC', 'YYYYMMDD"T"HH24MISS.US"Z"'));
        END LOOP;
    END IF;
    SELECT * INTO STRICT v_window FROM payments.recoveries AS r WHERE r.detected_at = p_detected_at;
    RETURN v_window;
END;
$function$;

COMMENT ON FUNCTION payments.add_recovery(timestamptz, timestamptz) IS
'Internal: stores a recovery window, once, and sends recovery_started to each merchant of this node that has a valid API key.';
