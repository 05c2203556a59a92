-- Returns a request's stored response without claiming its key. The server needs this when a retry fails the validation
-- that the first request passed, for example because its expiry has passed or its provider is no longer configured.
--
-- Locks: none.
CREATE OR REPLACE FUNCTION payments.find_response(p_merchant text, p_key text, p_request_path text, p_request_hash bytea)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_result guard.result;
BEGIN
    SELECT k.response_status, k.response_headers, k.response_body
      INTO v_result.response_status, v_result.response_headers, v_result.response_body
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_merchant AND k.key = p_key AND k.request_path = p_request_path AND k.request_hash = p_request_hash
       AND k.completed_at IS NOT NULL AND k.expires_at > v_now;
    v_result.outcome := CASE WHEN FOUND THEN 'replay' ELSE 'gone' END;
    v_result.recovered := false;
    -- This write makes the commit wait for a synchronous standby, so that a response is replayed only if it would
    -- survive a failover.
    IF FOUND AND current_setting('synchronous_standby_names') <> '' THEN
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.find_response(text, text, text, bytea) IS
'Outcome replay, with the response that guard.claim would replay for this request; otherwise gone.';
