-- Builds the result for a request that could not claim its key.
--
-- A request can conflict with its own claim: it claimed the key, but the database's reply was lost, so it tried again.
-- In that case p_token matches the attempt that the request started, and the outcome is 'claimed' instead of
-- 'conflict'.
CREATE OR REPLACE FUNCTION payments.claim_failure_result(
    p_claim    guard.result,
    p_merchant text,
    p_key      text,
    p_order_id text,
    p_token    text,
    p_lease    interval
)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_row payments.movements;
BEGIN
    IF p_claim.outcome = 'conflict' AND p_token IS NOT NULL THEN
        SELECT * INTO v_row
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND coalesce(m.token, m.movement_id) = p_token
           AND m.idempotency_key = p_key AND m.status = 'processing';
        -- The previous call's claim may not have reached the synchronous standby yet. Extending the lease is a write,
        -- so this call's commit waits for that standby. The caller therefore never moves money under a claim that
        -- exists only on the primary.
        IF FOUND AND guard.extend(p_scope => p_merchant, p_key => p_key, p_fence => v_row.fence, p_lease => p_lease) THEN
            RETURN payments.build_result(p_outcome => 'claimed', p_fence => v_row.fence, p_attempt => v_row);
        END IF;
    END IF;
    RETURN payments.wrap_guard_result(p_result => p_claim);
END;
$function$;

COMMENT ON FUNCTION payments.claim_failure_result(guard.result, text, text, text, text, interval) IS
'Internal: what start_charge and start_refund return when the key was not claimed. p_token: known only to a caller that repeats its call.';
