-- Locks: the key's row, until the handler's transaction ends. A server that tries to take the key over meanwhile must
-- wait. If the handler commits, that server sees that has_effects is set.
CREATE OR REPLACE FUNCTION guard.record_commit(p_scope text, p_key text, p_fence text, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_fence   bigint := p_fence::bigint;
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => v_fence);
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => v_fence);
        UPDATE guard.idempotency_keys AS k
           SET has_effects = true
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
    ELSE
        UPDATE guard.idempotency_keys AS k
           SET has_effects = true
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = v_fence
           AND k.completed_at IS NULL;
    END IF;
    ok := FOUND;
END;
$function$;

COMMENT ON FUNCTION guard.record_commit(text, text, text) IS
'Records that the key has effects. Call it in the handler''s transaction, just before a commit that does not store the
response. After that commit, a failure or crash leaves the key in doubt instead of running the handler again.
Returns false if the key was taken over, completed or deleted: roll back in that case. Raises IK001, IK002 and IK007.';
