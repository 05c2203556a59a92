-- Rejects a request that the order's state does not allow, or does not allow yet, and releases its key. The caller
-- holds the key.
CREATE OR REPLACE FUNCTION payments.reject_request(
    p_request payments.movements,
    p_outcome text,
    p_attempt payments.movements
)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_result payments.movement_result;
BEGIN
    PERFORM guard.release(p_scope => p_request.merchant, p_key => p_request.idempotency_key, p_fence => p_request.fence);
    v_result := payments.build_result(p_outcome => p_outcome, p_attempt => p_attempt);
    v_result.retry_after_ms := CASE WHEN p_outcome LIKE '%in_progress' THEN 1000 END;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.reject_request(payments.movements, text, payments.movements) IS
'Internal: releases the key and returns p_outcome. p_request is the attempt that was asked for and is not stored.';
