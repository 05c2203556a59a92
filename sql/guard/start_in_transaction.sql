-- Locks: the same as open_request_with_note.
CREATE OR REPLACE FUNCTION guard.start_in_transaction(
    p_scope            text,
    p_idempotency_key  text,
    p_target           text,
    p_request          text,
    p_attempt          uuid,
    p_note             text DEFAULT NULL,
    p_recovers         boolean DEFAULT false,
    p_lease_seconds    double precision DEFAULT 60,
    p_ttl_seconds      double precision DEFAULT 86400,
    p_schema           text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT ticket         text,
    OUT downstream_key text,
    OUT check_first    boolean,
    OUT status         int,
    OUT headers        text,
    OUT body           text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    -- A header of only these characters is its own key, which saves a call and a regular expression.
    v_key   text := CASE WHEN octet_length(p_idempotency_key) BETWEEN 1 AND 255 AND btrim(textsend(p_idempotency_key),
                                  '0123456789abcdef-ghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_:.'::bytea) = ''
                         THEN p_idempotency_key ELSE guard.resolve_key(p_scope, p_idempotency_key) END;
    v_hash  bytea := sha256(convert_to(coalesce(p_request, ''), 'UTF8'));
    v_claim guard.opened_request;
    v_sent  record;
BEGIN
    -- PL/pgSQL prepares each expression again in every transaction, so ordinary arguments pass a single test.
    IF (v_key IS NOT NULL AND p_attempt IS NOT NULL AND '' NOT IN (p_scope, p_target)
        AND p_lease_seconds BETWEEN 0.001 AND 86400 AND p_ttl_seconds BETWEEN p_lease_seconds AND 315360000
        AND p_request <> 'Array' AND p_request NOT LIKE '[object %]') IS NOT TRUE
    THEN
        IF p_attempt IS NULL THEN
            RAISE EXCEPTION 'p_attempt must be a new UUID for each call' USING ERRCODE = 'IK017';
        ELSIF coalesce(p_target, '') = '' THEN
            RAISE EXCEPTION 'p_target must be the method and path, such as POST /charges' USING ERRCODE = 'IK003';
        ELSIF (p_lease_seconds BETWEEN 0.001 AND 86400) IS NOT TRUE THEN
            RAISE EXCEPTION 'p_lease_seconds must be 0.001 to 86400' USING ERRCODE = 'IK005';
        ELSIF (p_ttl_seconds BETWEEN p_lease_seconds AND 315360000) IS NOT TRUE THEN
            RAISE EXCEPTION 'p_ttl_seconds must be at least the lease and at most 3650 days' USING ERRCODE = 'IK006';
        -- JavaScript and PHP write these texts for any parsed body, so all requests would count as the same one.
        ELSIF p_request = 'Array' OR p_request LIKE '[object %]' THEN
            RAISE EXCEPTION 'p_request is the placeholder for an object, and not the body of the request'
                USING ERRCODE = 'IK004',
                      HINT = 'Pass the raw body, the parsed body as JSON, or an empty text if there is no body.';
        END IF;
        IF v_key IS NULL OR coalesce(p_scope, '') = '' THEN
            SELECT * INTO status, headers, body
              FROM guard.build_response(CASE WHEN p_idempotency_key IS NULL THEN 'key_missing'
                                             WHEN v_key IS NULL THEN 'key_invalid'
                                             ELSE 'scope_missing' END, NULL, NULL, NULL);
            RETURN;
        END IF;
    END IF;
    BEGIN
        v_claim := guard.open_request_with_note(
            p_scope, v_key, p_target, v_hash, p_token => uuid_send(p_attempt), p_recovers => p_recovers IS TRUE,
            p_lease_seconds => p_lease_seconds, p_ttl_seconds => p_ttl_seconds, p_schema => p_schema, p_note => p_note);
    EXCEPTION
        WHEN lock_not_available OR SQLSTATE 'IK010' THEN
            v_claim.outcome := 'conflict';
    END;

    IF v_claim.outcome = 'claimed' THEN
        downstream_key := v_claim.downstream_key;
        check_first := v_claim.check_first;
        -- This is the text that jsonb would print, at less than half of its cost. parse_ticket relies on the order.
        ticket := format(
            '{"key": %s, "ttl": %s, "hash": "%s", "fence": "%s", "lease": %s, "scope": %s, "schema": %s, "target": %s, '
            '"deadline": %s, "recovers": %s, "recovered": %s}',
            to_json(v_key), p_ttl_seconds, encode(v_hash, 'hex'), v_claim.fence, p_lease_seconds, to_json(p_scope),
            coalesce(to_json(p_schema), 'null'), to_json(p_target),
            to_json(clock_timestamp() + make_interval(secs => 10 * p_lease_seconds)), (p_recovers IS TRUE)::text,
            v_claim.recovered::text);
        RETURN;
    END IF;
    v_sent := guard.build_response(
        CASE WHEN v_claim.outcome = 'mismatch' AND v_claim.in_doubt THEN 'mismatch_in_doubt' ELSE v_claim.outcome END,
        v_claim.status, v_claim.headers, v_claim.body);
    status := v_sent.status;
    headers := v_sent.headers;
    body := v_sent.body;
END;
$function$;

COMMENT ON FUNCTION guard.start_in_transaction IS
'The same as start, as a function that does not commit. Use it only if all the work is in this transaction, because a
rollback forgets the key. A concurrent duplicate waits for 250 ms, and then gets a 409 response. On Citus, it waits
until this transaction ends.';
