-- Reads an attempt's renewal before its key is taken from it.
-- Locks: none after it returns. Above READ COMMITTED, it waits for a renewal that is being committed.
CREATE OR REPLACE FUNCTION guard.find_renewal(p_scope text, p_key text, p_fence bigint)
RETURNS timestamptz
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_until  timestamptz;
    v_detail text;
BEGIN
    IF p_fence IS NULL THEN
        RETURN NULL;
    END IF;
    -- A lookup would miss a renewal that is newer than the snapshot, whereas an insert fails on it. The insert is
    -- rolled back, or it would block the next renewal.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        BEGIN
            INSERT INTO guard.renewals AS r (scope, key, fence, lease_until)
            VALUES (p_scope, p_key, p_fence, '-infinity')
            ON CONFLICT (scope, key, fence) DO NOTHING;
            IF FOUND THEN
                RAISE EXCEPTION 'undo the insert' USING ERRCODE = 'IK019';
            END IF;
        EXCEPTION
            WHEN SQLSTATE 'IK019' THEN
                RETURN NULL;
            WHEN serialization_failure THEN
                -- SERIALIZABLE also fails an insert because of what other transactions have read, which says nothing
                -- about a renewal. Only that error has a detail.
                GET STACKED DIAGNOSTICS v_detail = PG_EXCEPTION_DETAIL;
                IF v_detail <> '' THEN
                    RAISE;
                END IF;
                RETURN clock_timestamp() + interval '1 second';
        END;
    END IF;
    SELECT r.lease_until INTO v_until
      FROM guard.renewals AS r
     WHERE r.scope = p_scope AND r.key = p_key AND r.fence = p_fence;
    RETURN v_until;
END;
$function$;

COMMENT ON FUNCTION guard.find_renewal(text, text, bigint) IS
'Internal: returns until when the attempt renewed its lease, or null. A renewal that the snapshot hides counts as running.';
