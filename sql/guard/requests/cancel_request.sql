-- Locks: the key's row. Waits for a claim that is still being committed.
CREATE OR REPLACE FUNCTION guard.cancel_request(p_scope text, p_key text, p_token bytea, OUT ok boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    IF (octet_length(p_token) = 16) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_token must be the 16 bytes that were passed to open_request' USING ERRCODE = 'IK017';
    END IF;
    ok := guard.undo_claim(p_scope => p_scope, p_key => p_key, p_token => p_token, p_ttl => NULL);
END;
$function$;

COMMENT ON FUNCTION guard.cancel_request(text, text, bytea) IS
'Undoes the claim that open_request made with p_token, so that a retry can start at once. Call it if the result of
open_request was lost and the handler did not run. A key that was in doubt before the claim stays in doubt.
Returns false, and changes nothing, if there is no such claim. Raises IK001, IK002 and IK017.';
