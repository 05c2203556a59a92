-- A key with a note needs no record, because its reconciler still examines it.
-- Locks: the caller has locked the key's row.
CREATE OR REPLACE FUNCTION guard.record_dropped_doubt(p_scope text, p_key text, p_reason text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_row guard.idempotency_keys;
BEGIN
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    IF FOUND AND v_row.note IS NULL THEN
        INSERT INTO guard.dropped_doubts AS d (
            scope, key, fence, reason, request_path, request_hash, first_attempt_at, dropped_at)
        VALUES (p_scope, p_key, v_row.fence, p_reason, v_row.request_path, v_row.request_hash, v_row.created_at, v_now)
        ON CONFLICT (scope, key, fence) DO NOTHING;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.record_dropped_doubt(text, text, text) IS
'Internal: keeps a trace of an unfinished attempt that its key will no longer show.';
