-- Lists the keys to leave out of the operator's list of keys in doubt. Such a key may have no stored response, but its
-- charge or refund is already pending, succeeded or failed. The reconciler will store the response, so no operator is
-- needed.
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
