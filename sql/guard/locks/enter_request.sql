-- Claims a key inside the caller's transaction, with advisory locks instead of a row.
-- Locks: the advisory locks of lock_key, until the transaction ends. It leaves no row changed or locked.
CREATE OR REPLACE FUNCTION guard.enter_request(
    p_scope            text,
    p_key              text,
    p_target           text,
    p_request_hash     bytea,
    p_previous_hash    bytea DEFAULT NULL,
    p_lease_seconds    double precision DEFAULT 60,
    p_ttl_seconds      double precision DEFAULT 86400,
    -- A parameter's default is evaluated in the caller's context, so current_schema() here sees the
    -- application's search_path.
    p_schema           text DEFAULT coalesce(pg_catalog.current_schema()::text, ''),
    OUT outcome        text,
    OUT status         int,
    OUT headers        text,
    OUT body           bytea,
    OUT ticket         text,
    OUT recovered      boolean,
    OUT downstream_key text,
    OUT confirm        boolean
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_locked boolean;
    v_path   text;
    v_row    guard.idempotency_keys;
    v_claim  guard.result;
BEGIN
    IF ('' NOT IN (p_scope, p_key, p_target) AND octet_length(p_scope || p_key) <= 255 AND octet_length(p_request_hash) = 32
        AND p_lease_seconds BETWEEN 0.001 AND 86400 AND p_ttl_seconds BETWEEN p_lease_seconds AND 300000000) IS NOT TRUE
    THEN
        PERFORM guard.check_claim(
            p_scope => p_scope, p_key => p_key, p_request_path => guard.request_path(p_target), p_request_hash => p_request_hash,
            p_lease => make_interval(secs => least(coalesce(p_lease_seconds, 0), p_ttl_seconds)), p_ttl => make_interval(secs => p_ttl_seconds));
    END IF;
    v_locked := guard.lock_key(p_scope, p_key, p_target, p_request_hash, p_lease_seconds, v_now, 'take');

    -- Fast paths for a new key and for a replay. They give the same result as preview_claim, but write nothing, so
    -- PostgreSQL assigns no transaction ID.
    IF v_locked AND octet_length(p_target) <= 2048 AND current_setting('transaction_isolation') = 'read committed'
        AND current_setting('transaction_read_only') = 'off'
    THEN
        -- This lookup needs READ COMMITTED, so that it sees what the previous holder of the key's lock committed. At a
        -- higher isolation level, the snapshot may be older than that commit. The function then calls preview_claim
        -- instead, whose INSERT conflicts even with a row that the snapshot hides.
        SELECT * INTO v_row FROM guard.idempotency_keys AS k WHERE k.scope = p_scope AND k.key = p_key;
        IF NOT FOUND THEN
            outcome := 'claimed';
            status := 0;
            headers := '{}';
            recovered := false;
            downstream_key := guard.downstream_key(p_scope, p_key, p_target, p_request_hash);
        ELSE
            v_claim := guard.classify_key(v_row, p_target, p_request_hash, p_previous_hash, v_now, NULL);
        END IF;
    END IF;

    IF outcome IS NULL THEN
        v_path := guard.request_path(p_target);
        IF NOT v_locked THEN
            v_claim := guard.refuse_locked_key(p_scope, p_key, p_target, p_request_hash, p_previous_hash);
        ELSIF v_claim.outcome IS DISTINCT FROM 'replay' THEN
            v_claim := guard.preview_claim(p_scope, p_key, v_path, p_request_hash, p_previous_hash,
                                           make_interval(secs => p_lease_seconds), make_interval(secs => p_ttl_seconds), p_schema);
        END IF;
        v_claim := guard.check_replay(p_scope, p_key, p_schema, v_claim);
        outcome := v_claim.outcome;
        status := coalesce(v_claim.response_status, 0);
        headers := coalesce(v_claim.response_headers::text, '{}');
        body := v_claim.response_body;
        recovered := v_claim.recovered;
        downstream_key := guard.find_downstream_key(p_scope, p_key, v_path, p_request_hash, p_previous_hash, recovered);
    END IF;

    confirm := current_setting('synchronous_standby_names') <> '';
    IF outcome = 'claimed' THEN
        ticket := encode(int8send((date_part('epoch', v_now) * 1000000)::bigint) || substr(uuid_send(gen_random_uuid()), 9), 'hex')
            || coalesce('00' || encode(convert_to(p_schema, 'UTF8'), 'hex'), '');
        RETURN;
    END IF;
    ticket := '';
    downstream_key := '';
    confirm := confirm AND outcome = 'replay';
    IF confirm THEN -- see claim_key
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.enter_request(text, text, text, bytea, bytea, double precision, double precision, text) IS
'Claims the key of an HTTP request inside the transaction that does its work. It stores nothing: the claim is a lock, which
ends with the transaction or after one to two leases. Prefer open_request, whose row outlives a crash or a lost connection.
Above READ COMMITTED, this call also takes the transaction''s snapshot.
The arguments, the outcomes and downstream_key are those of open_request. After claimed, set a savepoint, run the handler and
pass ticket to store_request. After any other outcome, end the transaction. p_schema defaults to the caller''s current_schema();
null turns that check off.
recovered means that an earlier durable claim did not finish. confirm means that the server has a synchronous standby: send
the response, also a replay, only after this transaction has committed without a warning about that standby.
Raises IK001 to IK006 for invalid arguments, 25006 instead of claiming a key in a read-only transaction, and 55P03 after
waiting 250 ms for a lock.';
