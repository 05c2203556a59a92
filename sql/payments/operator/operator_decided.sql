-- Lists the idempotency keys whose charge or refund is already pending, succeeded or failed, but that may still lack a
-- stored response. The reconciler will store that response, so these keys are left out of the operator's list of keys
-- in doubt.
CREATE OR REPLACE FUNCTION payments.operator_decided()
RETURNS TABLE (
    scope text,
    key   text
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT m.merchant, m.idempotency_key
      FROM payments.movements AS m
     WHERE m.due_at IS NOT NULL AND m.rechecks = 0 AND m.status NOT IN ('processing', 'in_doubt');
END;
$function$;

COMMENT ON FUNCTION payments.operator_decided() IS
'For operators: keys that may lack their response, and whose charge or refund is not in doubt.';
