-- Locks: the rows that it completes. It skips locked rows, so it never waits and cannot deadlock.
-- Plans: a query plan that was cached while the table was small could scan a whole index, even after the table has
-- grown. The planner settings below and the LATERAL subquery force one index lookup per key instead.
CREATE OR REPLACE FUNCTION guard.close_requests(
    p_scopes   text[],
    p_keys     text[],
    p_fences   text[],
    p_statuses int[],
    p_headers  text[],
    p_bodies   bytea[]
)
RETURNS TABLE (member int, outcome text, status int, headers text, body bytea)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_fences  bigint[] := p_fences::bigint[];
    v_headers jsonb[] := p_headers::jsonb[];
BEGIN
    IF guard.is_distributed() THEN
        RETURN;
    END IF;
    IF current_setting('synchronous_commit') = 'off' THEN -- see claim_key
        SET LOCAL synchronous_commit = on;
    END IF;
    RETURN QUERY
    UPDATE guard.idempotency_keys AS k
       SET response_status = m.status,
           response_headers = m.headers,
           response_body = m.body,
           completed_at = v_now,
           note = CASE WHEN k.created_at <> k.locked_at THEN k.note END, -- see drop_note
           expires_at = (k.expires_at AT TIME ZONE interval '0' + (v_now - k.locked_at)) AT TIME ZONE interval '0'
      FROM unnest(p_scopes, p_keys, v_fences, p_statuses, v_headers, p_bodies)
           WITH ORDINALITY AS m (scope, key, fence, status, headers, body, position),
           LATERAL (SELECT o.ctid AS address
                      FROM guard.idempotency_keys AS o
                     WHERE o.scope = m.scope AND o.key = m.key AND o.fence = m.fence AND o.completed_at IS NULL
                       FOR NO KEY UPDATE SKIP LOCKED) AS held
     WHERE k.ctid = held.address
       AND m.status BETWEEN 100 AND 599 AND jsonb_typeof(m.headers) = 'object' AND m.body IS NOT NULL
    RETURNING m.position::int, 'completed', 0, '{}', NULL::bytea;
END;
$function$;

COMMENT ON FUNCTION guard.close_requests(text[], text[], text[], int[], text[], bytea[]) IS
'Stores the responses of a batch in one statement, as close_request does with p_result = success. The arrays have one
element per request, and member is the position of a request in them, from 1. A request gets no row if its key is locked,
its fencing token is stale, its arguments are invalid, or the table is distributed: call close_request for it after this
transaction has ended. A fencing token that is no bigint, or headers that are no jsonb, raise an error for the whole batch.';
