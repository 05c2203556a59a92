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
    -- Callers of finish_request expect the lease to end after a timeout status (408, 503 or 504). But if p_recovers is
    -- true (the route can recover an unfinished attempt), end_request keeps the lease for these statuses. Passing
    -- 'unknown' as p_result makes end_request end the lease.
    RETURN guard.end_request(
        p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_recovered => p_recovered, p_target => p_target,
        p_request_hash => p_request_hash, p_status => p_status, p_headers => p_headers, p_body => p_body,
        p_result => CASE WHEN p_no_effect THEN 'no_effect'
                         WHEN p_recovers AND (p_status IN (503, 504) OR p_status = 408 AND p_store_408 IS NOT TRUE) THEN 'unknown'
                         ELSE 'by_status' END,
        p_transaction => p_transaction, p_recovers => p_recovers, p_store_408 => p_store_408, p_ttl => p_ttl);
END;
$function$;

COMMENT ON FUNCTION guard.finish_request(text, text, bigint, boolean, text, bytea, int, jsonb, bytea, boolean, text, boolean, boolean, interval) IS
'An earlier form of close_request, with the same outcomes. The result is no_effect if p_no_effect is set, and by_status
otherwise. It never keeps the lease after a 408, 503 or 504.';
