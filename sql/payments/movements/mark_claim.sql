-- Notes on a key which request holds it, for withdraw_claim. An attempt that the request itself stores or reopens has
-- the request's token, so only a request that continues another's attempt needs this.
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
    -- The mark includes the fencing token, so it matches no later claim. It is computed here because Citus
    -- refuses convert_to on a column in an UPDATE.
    v_mark bytea := convert_to(p_request.fence::text || p_request.token, 'UTF8');
BEGIN
    UPDATE guard.idempotency_keys AS k
       SET claim_token = v_mark
     WHERE k.scope = p_request.merchant AND k.key = p_request.idempotency_key;
END;
$function$;

COMMENT ON FUNCTION payments.mark_claim(payments.movements) IS 'Internal: stores the token of p_request on its key.';
