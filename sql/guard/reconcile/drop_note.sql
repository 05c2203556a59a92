-- A first attempt's success leaves nothing to reconcile. A retry's success does, because the attempt before it may
-- have charged too.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.drop_note(p_scope text, p_key text, p_fence bigint)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_address tid;
BEGIN
    IF current_setting('transaction_isolation') = 'serializable' THEN
        PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        v_address := guard.holder_row(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
        UPDATE guard.idempotency_keys AS k
           SET note = NULL
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address
           AND (k.note IS NOT NULL AND k.created_at = k.locked_at) IS TRUE;
    ELSE
        -- IS TRUE keeps the planner from choosing the partial index of noted keys (see missing_indexes).
        UPDATE guard.idempotency_keys AS k
           SET note = NULL
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.fence = p_fence
           AND k.completed_at IS NULL
           AND (k.note IS NOT NULL AND k.created_at = k.locked_at) IS TRUE;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.drop_note(text, text, bigint) IS
'Internal: drops the note if the caller holds the key and is its first attempt.';
