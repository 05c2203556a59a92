-- Above READ COMMITTED, a write to the key's row would fail the handler's commit, and under SERIALIZABLE even a read
-- could. So a renewal never touches that row, and no ending touches the renewals.
-- Locks: the renewal's row.
CREATE OR REPLACE FUNCTION guard.renew_request(
    p_scope         text,
    p_key           text,
    p_fence         text,
    p_lease_seconds double precision,
    OUT ok          boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_fence bigint := p_fence::bigint;
    v_until timestamptz;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => v_fence);
    IF (p_lease_seconds > 0 AND p_lease_seconds <= 86400) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_lease_seconds must be more than 0 and at most 86400' USING ERRCODE = 'IK005';
    END IF;
    v_until := clock_timestamp() + make_interval(secs => p_lease_seconds);
    INSERT INTO guard.renewals AS r (scope, key, fence, lease_until)
    VALUES (p_scope, p_key, v_fence, v_until)
    ON CONFLICT (scope, key, fence) DO UPDATE SET lease_until = greatest(r.lease_until, excluded.lease_until);
    ok := true;
END;
$function$;

COMMENT ON FUNCTION guard.renew_request(text, text, text, double precision) IS
'Holds a claimed key for at least p_lease_seconds from now. Call it on another connection than the handler''s transaction.
Unlike extend_request, it cannot make that transaction fail, and it does not tell whether the caller still holds the key: ok is
always true. It has no effect after the attempt was ended or taken over. Raises IK001, IK002, IK005 and IK007.';
