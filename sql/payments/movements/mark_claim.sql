-- Stores a request's random ID (token) in the row of its idempotency key. If the database's reply to the claim is
-- lost, withdraw_claim uses this ID to check that the claim is this request's before undoing it.
--
-- Only a request that takes over an existing attempt needs this. A request that creates an attempt, or restarts a
-- failed one, has already stored its ID in the attempt's row.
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
    -- Include the fencing token, so that withdraw_claim cannot mistake a later claim of the key for this one. Compute
    -- the value before the UPDATE, because Citus refuses an UPDATE that applies convert_to to a column.
    v_mark bytea := convert_to(p_request.fence::text || p_request.token, 'UTF8');
BEGIN
    UPDATE guard.idempotency_keys AS k
       SET claim_token = v_mark
     WHERE k.scope = p_request.merchant AND k.key = p_request.idempotency_key;
END;
$function$;

COMMENT ON FUNCTION payments.mark_claim(payments.movements) IS 'Internal: stores the token of p_request on its key.';
