-- Refuses to replay a response that was stored under another application schema. An application may have one schema
-- per tenant, and forget to put the tenant in the scope. Without this check, one tenant could get another's response.
-- Locks: none.
CREATE OR REPLACE FUNCTION guard.check_replay(
    p_scope  text,
    p_key    text,
    p_schema text,
    p_result guard.result
)
RETURNS guard.result
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row     guard.idempotency_keys;
    v_refusal guard.result;
BEGIN
    IF p_result.outcome <> 'replay' OR p_schema IS NULL THEN
        RETURN p_result;
    END IF;
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key;
    IF v_row.app_schema <> p_schema THEN
        v_refusal.outcome := 'other_schema';
    ELSIF (v_row.response_status, v_row.response_headers, v_row.response_body)
          IS DISTINCT FROM (p_result.response_status, p_result.response_headers, p_result.response_body)
    THEN
        -- The row was deleted or replaced after the caller read p_result from it, so it is no longer possible to check
        -- which application schema stored that response.
        v_refusal.outcome := 'conflict';
    ELSE
        RETURN p_result;
    END IF;
    v_refusal.recovered := false;
    RETURN v_refusal;
END;
$function$;

COMMENT ON FUNCTION guard.check_replay(text, text, text, guard.result) IS
'Internal: returns p_result, unless it replays a response that was stored under another schema than p_schema.';
