-- Stores a request's random token in the row of its key, so that withdraw_claim can tell which request holds the key.
-- This is needed when a request continues an existing attempt. If the request creates an attempt, or sends a failed
-- one again, its token is already in the attempt's row.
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
