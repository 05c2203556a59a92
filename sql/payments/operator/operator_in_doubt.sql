-- Lists the charges and refunds whose status is processing or in_doubt, and whose key has no active lease.
CREATE OR REPLACE FUNCTION payments.operator_in_doubt(p_limit int DEFAULT 100)
RETURNS TABLE (
    kind         text,
    id           text,
    order_id     text,
    scope        text,
    key          text,
    provider     text,
    amount       bigint,
    currency     text,
    status       text,
    failure_code text,
    since        timestamptz,
    due_at       timestamptz,
    inquiries    int
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
DECLARE
    v_count int := 0;
BEGIN
    FOR kind, id, order_id, scope, key, provider, amount, currency, status, failure_code, since, due_at, inquiries IN
        SELECT m.kind, coalesce(m.retry_of, m.movement_id), m.order_id, m.merchant, m.idempotency_key, m.provider, m.amount::bigint, m.currency,
               m.status::text, m.failure_code, m.created_at, m.due_at, m.inquiries
          FROM payments.movements AS m
         WHERE m.due_at IS NOT NULL AND m.status IN ('processing', 'in_doubt')
         ORDER BY m.created_at
    LOOP
        EXIT WHEN v_count >= p_limit;
        CONTINUE WHEN guard.is_held(p_scope => scope, p_key => key);
        v_count := v_count + 1;
        RETURN NEXT;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.operator_in_doubt(int) IS
'For operators: the p_limit oldest charges and refunds in doubt: begun, without an end, and without a holder at work. due_at is
when the reconciler asks next.';
