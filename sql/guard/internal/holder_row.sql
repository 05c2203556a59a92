-- Finds the lease holder's row in transactions above READ COMMITTED.
--
-- Under SERIALIZABLE a lookup locks a whole index page, so transactions on different keys would fail each other with
-- 40001. This function therefore finds the row with INSERT ... ON CONFLICT, whose unique check takes no such lock. It
-- returns the row's ctid, so that the caller needs no index lookup either. If a claim committed after this
-- transaction's snapshot, the unique check raises 40001, whereas a lookup would miss the key.
CREATE OR REPLACE FUNCTION guard.holder_row(p_scope text, p_key text, p_fence bigint)
RETURNS tid
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_address tid;
    v_created timestamptz;
BEGIN
    INSERT INTO guard.idempotency_keys AS k (
        scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at)
    VALUES (
        p_scope, p_key, '-', decode(repeat('00', 32), 'hex'), p_fence,
        '-infinity', '-infinity', '-infinity', '-infinity')
    ON CONFLICT (scope, key) DO UPDATE
       SET fence = k.fence
     WHERE k.fence = p_fence
       AND k.completed_at IS NULL
    RETURNING k.ctid, k.created_at INTO v_address, v_created;

    -- The key did not exist, so delete the placeholder row.
    IF v_created = '-infinity' THEN
        DELETE FROM guard.idempotency_keys AS k
         WHERE k.scope = p_scope AND k.key = p_key
           AND k.ctid = v_address;
        RETURN '(0,0)'::tid;
    END IF;
    RETURN v_address;
END;
$function$;

COMMENT ON FUNCTION guard.holder_row(text, text, bigint) IS
'Internal: locks the uncompleted row with this fencing token and returns its ctid. Returns null for another row, and (0,0) for none.';
