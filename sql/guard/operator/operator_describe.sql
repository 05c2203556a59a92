CREATE OR REPLACE FUNCTION guard.operator_describe(p_scope text, p_key text)
RETURNS TABLE (downstream_key text, note jsonb, verdict text, deadline timestamptz)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
ROWS 1
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
    IF FOUND THEN
        RETURN QUERY
        SELECT guard.sent_downstream_key(p_scope, p_key, v_row.request_path, v_row.request_hash),
               v_row.note, v_row.verdict, v_row.deadline;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.operator_describe(text, text) IS
'Returns what inspect omits, or no row: the downstream key that the handler got, and the note, verdict and deadline.';
