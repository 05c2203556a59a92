-- Locks: the same as operator_take.
CREATE OR REPLACE FUNCTION guard.operator_take_attempt(
    p_scope     text,
    p_key       text,
    p_fence     bigint,
    p_action    text,
    p_actor     text,
    p_reason    text,
    p_force     boolean DEFAULT false,
    OUT outcome text,
    OUT fence   bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row guard.idempotency_keys;
BEGIN
    PERFORM guard.check_holder(p_scope => p_scope, p_key => p_key, p_fence => p_fence);
    SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key FOR UPDATE;
    IF NOT FOUND THEN
        outcome := 'gone';
    ELSIF v_row.completed_at IS NULL AND v_row.fence <> p_fence THEN
        outcome := 'stale';
    ELSE
        SELECT t.outcome, t.fence INTO outcome, fence
          FROM guard.operator_take(p_scope, p_key, p_action, p_actor, p_reason, p_force) AS t;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.operator_take_attempt(text, text, bigint, text, text, text, boolean) IS
'The same as operator_take, for the attempt that the operator examined. p_fence is the fence that inspect showed. If another
attempt has run since, the outcome is stale and nothing changes.';
