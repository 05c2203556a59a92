-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.release(p_scope text, p_key text, p_fence bigint)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_address tid;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address
           AND (k.note IS NULL OR k.created_at = k.locked_at);
    ELSE
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL
           AND (k.note IS NULL OR k.created_at = k.locked_at);
    END IF;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION guard.release(text, text, bigint) IS
'Deletes the key, so that a retry runs as a new request. Call it only if the work certainly had no effect; otherwise call abandon.
Returns false, and changes nothing, if the fencing token is stale or the key is completed or deleted.
A key with a note is released only by its first attempt.
Raises IK001, IK002 and IK007 for invalid arguments.';
