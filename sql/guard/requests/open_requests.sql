-- Locks: the rows that it inserts, in the order of scope and key, so two batches cannot deadlock. If any request sets
-- p_recovers, it also calls detect_loss, which may lock the row of guard.continuity.
-- Waits: for that row, and for a transaction that is inserting one of the same keys.
CREATE OR REPLACE FUNCTION guard.open_requests(
    p_scopes         text[],
    p_keys           text[],
    p_targets        text[],
    p_request_hashes bytea[],
    p_tokens         bytea[],
    p_recovers       boolean[],
    p_lease_seconds  double precision[],
    p_ttl_seconds    double precision[]
)
RETURNS TABLE (member int, outcome text, status int, headers text, body bytea, fence text, recovered boolean, check_first boolean)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET plan_cache_mode = force_generic_plan
SET jit = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_fence    bigint := (date_part('epoch', v_now) * 1000000)::bigint;
    v_valid    int[];
    v_member   int;
    v_inserted text[];
    v_name     text;
    v_elapsed  double precision;
    v_lost     double precision;
    v_row      guard.idempotency_keys;
    v_known    guard.result;
BEGIN
    -- The loop below indexes the arrays, so they must all run from 1 to the same length.
    IF (array_lower(p_keys, 1) = 1 AND array_ndims(p_keys) = 1 AND array_dims(p_keys) = ALL (ARRAY[
            array_dims(p_scopes), array_dims(p_targets), array_dims(p_request_hashes), array_dims(p_tokens),
            array_dims(p_recovers), array_dims(p_lease_seconds), array_dims(p_ttl_seconds)])) IS NOT TRUE
        OR guard.is_distributed()
    THEN
        RETURN;
    END IF;
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    WITH valid AS (
        SELECT m.*
          FROM unnest(p_scopes, p_keys, p_targets, p_request_hashes, p_tokens, p_lease_seconds, p_ttl_seconds)
               WITH ORDINALITY AS m (scope, key, target, hash, token, lease, ttl, position)
         WHERE '' NOT IN (m.scope, m.key, m.target) AND octet_length(m.scope) <= 255 AND octet_length(m.key) <= 255
           AND octet_length(m.target) <= 2048 AND octet_length(m.hash) = 32 AND coalesce(octet_length(m.token), 16) = 16
           AND m.lease BETWEEN 0.001 AND 86400 AND m.ttl BETWEEN m.lease AND 300000000
    ), inserted AS (
        INSERT INTO guard.idempotency_keys AS k (
            scope, key, request_path, request_hash, fence, locked_at, lease_until, created_at, expires_at, claim_token)
        SELECT m.scope, m.key, m.target, m.hash, v_fence,
               v_now, v_now + make_interval(secs => m.lease), v_now, v_now + make_interval(secs => m.ttl), m.token
          FROM valid AS m
         -- Filter out existing keys first, because ON CONFLICT would wait for any transaction that is changing one of
         -- them. OFFSET 0 makes the planner do one index lookup per key instead of a join.
         WHERE NOT EXISTS (SELECT 1 FROM guard.idempotency_keys AS o WHERE o.scope = m.scope AND o.key = m.key OFFSET 0)
         ORDER BY m.scope COLLATE "C", m.key COLLATE "C", m.position
        ON CONFLICT (scope, key) DO NOTHING
        RETURNING k.scope, k.key
    )
    SELECT ARRAY(SELECT m.position::int FROM valid AS m ORDER BY m.position),
           ARRAY(SELECT ARRAY[i.scope, i.key]::text FROM inserted AS i)
      INTO v_valid, v_inserted;

    v_elapsed := date_part('epoch', clock_timestamp() - v_now);
    IF true = ANY (p_recovers) THEN
        v_lost := date_part('epoch', v_now - guard.detect_loss()); -- see is_recovering
    END IF;
    IF cardinality(v_inserted) = cardinality(p_keys) AND v_elapsed * 10 < ALL (p_lease_seconds) THEN
        RETURN QUERY
        SELECT m.position::int, 'claimed', 0, '{}', NULL::bytea, v_fence::text, false, coalesce(m.recovers AND v_lost < m.ttl, false)
          FROM unnest(p_recovers, p_ttl_seconds) WITH ORDINALITY AS m (recovers, ttl, position);
        RETURN;
    END IF;

    IF current_setting('synchronous_standby_names') <> '' THEN -- see claim_key
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    recovered := false;
    FOREACH v_member IN ARRAY v_valid LOOP
        member := v_member;
        status := 0;
        headers := '{}';
        body := NULL;
        v_name := ARRAY[p_scopes[member], p_keys[member]]::text;
        IF v_name = ANY (v_inserted) THEN
            -- If several requests in the batch have the same key, only the first one has claimed it.
            v_inserted := array_remove(v_inserted, v_name);
            outcome := 'claimed';
            fence := v_fence::text;
            check_first := coalesce(p_recovers[member] AND v_lost < p_ttl_seconds[member], false);
            IF v_elapsed * 10 > p_lease_seconds[member] THEN -- see claim_key
                PERFORM guard.extend_request(p_scope => p_scopes[member], p_key => p_keys[member], p_fence => fence,
                                             p_lease_seconds => p_lease_seconds[member]);
            END IF;
        ELSE
            v_now := clock_timestamp();
            SELECT * INTO v_row
              FROM guard.idempotency_keys AS k
             WHERE k.scope = p_scopes[member] AND k.key = p_keys[member];
            -- Skip a key whose lease or TTL has expired. Taking it over could mean waiting for the row's lock, which
            -- would delay the whole batch.
            CONTINUE WHEN (CASE WHEN v_row.completed_at IS NULL THEN v_row.lease_until ELSE v_row.expires_at END > v_now) IS NOT TRUE;
            fence := '0';
            check_first := false;
            v_known := guard.classify_key(v_row, p_targets[member], p_request_hashes[member], NULL, v_now, NULL);
            outcome := v_known.outcome;
            status := coalesce(v_known.response_status, 0);
            headers := coalesce(v_known.response_headers::text, '{}');
            body := v_known.response_body;
        END IF;
        RETURN NEXT;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION guard.open_requests(text[], text[], text[], bytea[], bytea[], boolean[], double precision[], double precision[]) IS
'Runs open_request for a batch, in one statement. The arrays have one element per request, and member is the position of a
request in them, from 1. The same key may occur more than once. A request gets no row if it needs a takeover, has unusual
or invalid arguments, or the table is distributed: call open_request for it after this transaction has ended.
Unlike open_request, it returns no downstream key. Arrays of different lengths are invalid arguments.
Raises 55P03 after waiting 250 ms for a transaction that is inserting one of the keys.';
