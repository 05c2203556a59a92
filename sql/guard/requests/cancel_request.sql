-- Locks: the key's row. Waits for a claim that is still being committed.
CREATE OR REPLACE FUNCTION guard.cancel_request(p_scope text, p_key text, p_token bytea, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    IF (octet_length(p_token) = 16) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_token must be the 16 bytes that were passed to open_request' USING ERRCODE = 'IK017';
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    -- Wait for any transaction that is still inserting this key, so that the SELECT below sees its row. The INSERT in
    -- holder_row does the waiting. Its result is not needed, so pass a fencing token that no row has.
    PERFORM guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => -1);
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR UPDATE;
    IF v_row.claim_token IS DISTINCT FROM p_token THEN
        ok := false;
    -- If this claim was a takeover, or the key has recorded effects, work may already have been done. Leave the key in
    -- doubt instead of deleting it.
    ELSIF v_row.created_at < v_row.locked_at OR v_row.has_effects THEN
        ok := guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence);
    ELSE
        ok := guard.release(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence);
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.cancel_request(text, text, bytea) IS
'Undoes the claim that open_request made with p_token, so that a retry can start at once. Call it if the result of
open_request was lost and the handler did not run. A key that was in doubt before the claim stays in doubt.
Returns false, and changes nothing, if there is no such claim. Raises IK001, IK002 and IK017.';
