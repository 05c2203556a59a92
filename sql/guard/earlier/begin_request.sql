-- Earlier releases of the packages call this. Locks: the same as open_request.
CREATE OR REPLACE FUNCTION guard.begin_request(
    p_scope              text,
    p_key                text,
    p_target             text,
    p_request_hash       bytea,
    p_previous_hash      bytea DEFAULT NULL,
    p_recovers           boolean DEFAULT false,
    p_lease              interval DEFAULT '60 seconds',
    p_ttl                interval DEFAULT '24 hours',
    OUT outcome          text,
    OUT fence            bigint,
    OUT recovered        boolean,
    OUT downstream_key   text,
    OUT response_status  int,
    OUT response_headers jsonb,
    OUT response_body    bytea
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_path  text := guard.request_path(p_target);
    v_claim guard.result;
BEGIN
    -- The old packages that call this function set p_recovers for two kinds of route: those that can recover an
    -- unfinished attempt, and those that run in one transaction. A server with a newer package may run the second kind
    -- through enter_request, which takes advisory locks instead of writing a row for the key. Such a server may be
    -- running this same request, so check those locks.
    IF p_recovers AND NOT guard.lock_key(p_scope, p_key, p_target, p_request_hash, date_part('epoch', p_lease), clock_timestamp(), 'share') THEN
        v_claim := guard.refuse_locked_key(p_scope, p_key, p_target, p_request_hash, p_previous_hash);
    END IF;
    v_claim := coalesce(v_claim, guard.claim_key(
        p_scope => p_scope, p_key => p_key, p_request_path => v_path, p_request_hash => p_request_hash,
        p_lease => least(p_lease, p_ttl), p_ttl => p_ttl, p_previous_hash => p_previous_hash,
        p_retry => CASE WHEN p_recovers THEN 'unless_noted' ELSE 'never' END));
    outcome := v_claim.outcome;
    fence := v_claim.fence;
    recovered := v_claim.recovered;
    response_status := v_claim.response_status;
    response_headers := v_claim.response_headers;
    response_body := v_claim.response_body;
    IF outcome = 'claimed' THEN
        downstream_key := guard.downstream_key(p_scope, p_key, v_path, p_request_hash);
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.begin_request(text, text, text, bytea, bytea, boolean, interval, interval) IS
'An earlier form of open_request, with the same outcomes. It takes no claim token, and claims an unfinished key again only if
p_recovers is set and the key has no note. End the request with finish_request.';
