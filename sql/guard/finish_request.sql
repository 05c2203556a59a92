-- Earlier releases of the packages call this.
-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.finish_request(
    p_scope        text,
    p_key          text,
    p_fence        bigint,
    p_recovered    boolean,
    p_target       text,
    p_request_hash bytea,
    p_status       int,
    p_headers      jsonb,
    p_body         bytea,
    p_no_effect    boolean DEFAULT false,
    p_transaction  text DEFAULT 'none',
    p_recovers     boolean DEFAULT false,
    p_store_408    boolean DEFAULT false,
    p_ttl          interval DEFAULT '24 hours'
)
RETURNS guard.result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    -- This function never keeps the lease after a timeout status, so it reports those as unknown.
    RETURN guard.end_request(
        p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_recovered => p_recovered, p_target => p_target,
        p_request_hash => p_request_hash, p_status => p_status, p_headers => p_headers, p_body => p_body,
        p_result => CASE WHEN p_no_effect THEN 'no_effect'
                         WHEN p_transaction = 'none' AND (p_status IN (503, 504) OR p_status = 408 AND p_store_408 IS NOT TRUE) THEN 'unknown'
                         ELSE 'by_status' END,
        p_transaction => p_transaction, p_recovers => p_recovers, p_store_408 => p_store_408, p_ttl => p_ttl);
END;
$function$;

COMMENT ON FUNCTION guard.finish_request(text, text, bigint, boolean, text, bytea, int, jsonb, bytea, boolean, text, boolean, boolean, interval) IS
'Ends a request that begin_request claimed. Safe to repeat. 307, 308, 401, 425, 429 and p_no_effect release the key; 5xx and
408 (unless p_store_408) leave it in doubt; any other response is stored. A null p_body means too large to store. Outcomes:
  completed, released, abandoned  send the handler''s response.
  replay                          send the response in this row.
  conflict                        another attempt took the key over: respond with 409.
  failed                          the handler''s transaction did not commit: respond with 500.
If the handler has a transaction, call this inside it with p_transaction = open, and commit only on completed. Otherwise, or
if the commit fails, roll back and call again with ended. That releases the key after a failure, unless p_recovers is set.
Raises IK016 for another p_transaction, and the errors of complete.';
