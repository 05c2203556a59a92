-- Locks: the key's row until the transaction ends, so no takeover can come between this check and the caller's writes.
CREATE OR REPLACE FUNCTION guard.hold(p_scope text, p_key text, p_fence bigint)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        RETURN coalesce(guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence) <> '(0,0)', false);
    END IF;
    PERFORM 1
       FROM guard.idempotency_keys AS k
      WHERE k.scope = p_scope AND k.key = p_key
        AND k.fence = p_fence
        AND k.completed_at IS NULL
        FOR NO KEY UPDATE;
    IF FOUND THEN
        RETURN true;
    END IF;
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    RETURN false;
END;
$function$;

COMMENT ON FUNCTION guard.hold(text, text, bigint) IS
'Checks that the caller still holds the key, and blocks takeovers until the current transaction ends. Call it first in a
transaction that writes results. Returns false if the fencing token is stale or the key is completed or deleted.
Raises IK001, IK002 and IK007 for invalid arguments.';
