-- Decides what a key's row means for a request that wants the key. The outcome is one of:
--   replay    The row has this request's response.
--   conflict  An attempt at this request holds the key.
--   mismatch  The key belongs to another request.
--   lapsed    An attempt at this request has lost its lease without finishing.
--   expired   The key's TTL has ended, and it was used for this request.
--   vacant    The key's TTL has ended, and it was used for another request.
-- The last three are for take_over to decide. p_renewed_until is the end of a renewal, which the row does not show.
-- p_row is a record, because a function with the table's row type would be dropped when Citus rebuilds the table.
CREATE OR REPLACE FUNCTION guard.classify_key(
    p_row           record,
    p_request_path  text,
    p_request_hash  bytea,
    p_previous_hash bytea,
    p_now           timestamptz,
    p_renewed_until timestamptz
)
RETURNS guard.result
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_row     guard.idempotency_keys := p_row;
    v_same    boolean := v_row.request_hash IN (p_request_hash, p_previous_hash)
                         AND v_row.request_path = p_request_path;
    v_until   timestamptz := greatest(v_row.lease_until, p_renewed_until);
    v_held    boolean := v_row.completed_at IS NULL AND v_until > p_now;
    v_outcome text;
BEGIN
    IF v_row.expires_at <= p_now AND v_row.note IS NULL AND NOT v_held THEN
        v_outcome := CASE WHEN v_same THEN 'expired' ELSE 'vacant' END;
    ELSIF v_same IS NOT TRUE THEN
        v_outcome := 'mismatch';
    ELSIF v_row.completed_at IS NOT NULL THEN
        RETURN ROW('replay', NULL, false, v_row.response_status, v_row.response_headers, v_row.response_body,
                   NULL)::guard.result;
    ELSIF v_held THEN
        RETURN ROW('conflict', NULL, false, NULL, NULL, NULL, guard.retry_after_ms(v_until - p_now))::guard.result;
    ELSE
        v_outcome := 'lapsed';
    END IF;
    RETURN ROW(v_outcome, NULL, false, NULL, NULL, NULL, NULL)::guard.result;
END;
$function$;

COMMENT ON FUNCTION guard.classify_key IS
'Internal: returns replay, conflict, mismatch, lapsed, expired or vacant for a key''s row.';
