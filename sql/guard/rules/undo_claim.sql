-- Undoes a claim whose caller never received the fencing token, so the claim must be identified in another way. Two
-- functions call undo_claim:
--   - cancel_request passes the claim's random token (p_token).
--   - The older unclaim passes the claim's exact TTL (p_ttl). Its callers add random microseconds to each TTL, so that
--     the TTL identifies one claim.
--
-- Locks: the key's row. If another transaction is still committing a claim of the key, this call waits for it.
CREATE OR REPLACE FUNCTION guard.undo_claim(p_scope text, p_key text, p_token bytea, p_ttl interval)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => 0);
    -- Wait for any transaction that is still inserting this key, so that the SELECT below sees its row. The INSERT in
    -- holder_row does the waiting. Its result is not needed, so pass a fencing token that no row has.
    PERFORM guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => -1);
    SELECT * INTO v_row
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key
       FOR UPDATE;
    IF (v_row.claim_token = p_token OR v_row.expires_at = v_row.locked_at + p_ttl) IS NOT TRUE THEN
        RETURN false;
    END IF;
    -- If this claim was a takeover, or the key has recorded effects, work may already have been done. Leave the key in
    -- doubt instead of deleting it.
    IF v_row.created_at < v_row.locked_at OR v_row.has_effects THEN
        RETURN guard.abandon(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence);
    END IF;
    RETURN guard.release(p_scope => p_scope, p_key => p_key, p_fence => v_row.fence);
END;
$function$;

COMMENT ON FUNCTION guard.undo_claim(text, text, bytea, interval) IS
'Internal: the rules of cancel_request and unclaim.';
