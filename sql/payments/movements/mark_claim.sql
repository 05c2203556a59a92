-- Records in the key's row which request holds the key, so that withdraw_claim can recognize that request's claim. This
-- is needed only if the request continues an attempt that an earlier request started. If a request stores or reopens an
-- attempt, the attempt's own row has the request's token.
--
-- The caller holds the key.
CREATE OR REPLACE FUNCTION payments.mark_claim(p_request payments.movements)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    -- The stored value includes the fencing token, so it matches no later claim. It is computed here because Citus
    -- refuses convert_to on a column in an UPDATE.
    v_mark bytea := convert_to(p_request.fence::text || p_request.token, 'UTF8');
BEGIN
    UPDATE guard.idempotency_keys AS k
       SET claim_token = v_mark
     WHERE k.scope = p_request.merchant AND k.key = p_request.idempotency_key;
END;
$function$;

COMMENT ON FUNCTION payments.mark_claim(payments.movements) IS 'Internal: stores the token of p_request on its key.';
