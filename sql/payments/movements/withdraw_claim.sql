-- Withdraws a claim that the database committed, but whose reply never reached the payonce server. This happens, for
-- example, when the database stalls before the commit. The server has sent nothing to the provider, so a retry should
-- not have to wait for the lease or the in-flight window to end.
--
-- Locks: the key, the order, the attempt and the order's stock rows, in that order.
CREATE OR REPLACE FUNCTION payments.withdraw_claim(p_merchant text, p_key text, p_order_id text, p_token text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_key guard.idempotency_keys;
    v_row payments.movements;
BEGIN
    SELECT * INTO v_key FROM guard.idempotency_keys AS k WHERE k.scope = p_merchant AND k.key = p_key AND k.completed_at IS NULL FOR NO KEY UPDATE;
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND (m.idempotency_key = p_key AND m.fence = v_key.fence) IS TRUE;
    IF (coalesce(v_row.token, v_row.movement_id) = p_token OR v_key.claim_token = convert_to(v_key.fence::text || p_token, 'UTF8')) IS NOT TRUE THEN
        RETURN false;
    ELSIF v_row.status IS DISTINCT FROM 'processing' THEN
        RETURN guard.abandon(p_scope => p_merchant, p_key => p_key, p_fence => v_key.fence);
    END IF;
    -- If an earlier request may have sent this attempt to the provider, the attempt stays in doubt. Otherwise it fails
    -- as not applied.
    PERFORM payments.finish_attempt(
        p_merchant => p_merchant, p_key => p_key, p_fence => v_key.fence, p_order_id => p_order_id, p_movement_id => v_row.movement_id,
        p_evidence => CASE WHEN v_row.token = '' OR v_row.earlier_sent_at IS NOT NULL THEN '{"result": "unknown"}'::jsonb
                           ELSE '{"result": "not_applied", "code": "database_unavailable"}'::jsonb END);
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.withdraw_claim(text, text, text, text) IS
'Undoes a call of start_charge or start_refund whose result was lost. Call it only if that request has sent nothing and will send
nothing. p_token is its p_charge_id or p_token. Returns false, and changes nothing, if the request does not hold the key.';
