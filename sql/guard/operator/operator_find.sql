-- No index serves p_text, p_route or p_status, because every claim would pay for it. p_scope, the times and the states
-- of unfinished work do use indexes.
CREATE OR REPLACE FUNCTION guard.operator_find(
    p_text   text DEFAULT NULL,
    p_state  text DEFAULT NULL,
    p_scope  text DEFAULT NULL,
    p_prefix text DEFAULT NULL,
    p_route  text DEFAULT NULL,
    p_status text DEFAULT NULL,
    p_from   timestamptz DEFAULT NULL,
    p_until  timestamptz DEFAULT NULL,
    p_limit  int DEFAULT 100
)
RETURNS TABLE (
    scope           text,
    key             text,
    state           text,
    request_path    text,
    fence           bigint,
    response_status int,
    created_at      timestamptz,
    lease_until     timestamptz,
    completed_at    timestamptz,
    expires_at      timestamptz,
    downstream_key  text,
    note            jsonb,
    verdict         text,
    deadline        timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
-- The query is dynamic, so that each combination of filters gets its own plan.
-- @plpgsql_check_options: performance_warnings = off, extra_warnings = off
DECLARE
    v_now   timestamptz := clock_timestamp();
    v_where text;
    v_state text;
BEGIN
    IF p_limit IS NULL OR p_limit NOT BETWEEN 1 AND 100000 THEN
        RAISE EXCEPTION 'p_limit must be 1 to 100000' USING ERRCODE = 'IK014';
    END IF;
    IF p_status !~* '^[1-5]([0-9][0-9]|xx)$' THEN
        RAISE EXCEPTION 'p_status must be a status such as 500, or a class such as 5xx' USING ERRCODE = 'IK014';
    END IF;
    -- These conditions repeat those of guard.state, in a form that can use an index.
    v_state := format(CASE coalesce(p_state, '')
        WHEN '' THEN 'true'
        WHEN 'held' THEN 'k.response_status IS NULL AND k.lease_until > %L'
        WHEN 'in_doubt' THEN 'k.response_status IS NULL AND k.lease_until <= %L'
        WHEN 'completed' THEN 'k.completed_at IS NOT NULL AND (k.expires_at > %L OR k.note IS NOT NULL)'
        WHEN 'expired' THEN 'k.response_status IS NOT NULL AND k.expires_at <= %L AND k.note IS NULL'
        WHEN 'unsettled' THEN '(k.response_status IS NULL OR k.note IS NOT NULL AND k.verdict IS NULL)'
                              ' AND (k.completed_at IS NOT NULL OR k.lease_until <= %L)'
        WHEN 'dropped' THEN 'true' END, v_now);
    IF v_state IS NULL THEN
        RAISE EXCEPTION 'p_state must be held, in_doubt, completed, expired, unsettled or dropped'
            USING ERRCODE = 'IK014';
    END IF;
    p_route := replace(replace(replace(replace(p_route, '!', '!!'), '%', '!%'), '_', '!_'), '*', '%');
    -- A null argument makes its condition null, which concat_ws leaves out. A query string begins at chr(63).
    v_where := concat_ws(' AND ', 'true',
        CASE WHEN p_text <> '' THEN '(' || guard.build_search(p_text) || ')' END,
        'k.scope = ' || quote_literal(p_scope),
        'starts_with(k.key, ' || quote_literal(p_prefix) || ')',
        $$split_part(k.request_path, chr(63), 1) LIKE $$ || quote_literal(regexp_replace(p_route, '^/', '% /'))
            || $$ ESCAPE '!'$$,
        'k.response_status::text LIKE ' || quote_literal(translate(p_status, 'xX', '__')),
        'k.created_at >= ' || quote_literal(p_from),
        'k.created_at < ' || quote_literal(p_until));

    RETURN QUERY EXECUTE format($query$
        SELECT k.scope, k.key,
               CASE WHEN k.is_dropped THEN 'dropped'
                    ELSE guard.state(k.completed_at, k.lease_until,
                                     CASE WHEN k.note IS NULL THEN k.expires_at ELSE 'infinity' END, %1$L) END,
               k.request_path, k.fence, k.response_status, k.created_at, k.lease_until, k.completed_at, k.expires_at,
               guard.sent_downstream_key(k.scope, k.key, k.request_path, k.request_hash), k.note, k.verdict, k.deadline
          FROM ((SELECT *
                   FROM (SELECT k.scope, k.key, k.request_path, k.request_hash, k.fence, k.response_status,
                                k.created_at, greatest(k.lease_until, r.lease_until) AS lease_until, k.completed_at,
                                k.expires_at, k.note, k.verdict, k.deadline, false AS is_dropped
                           FROM guard.idempotency_keys AS k
                           LEFT JOIN guard.renewals AS r
                             ON r.scope = k.scope AND r.key = k.key AND r.fence = nullif(k.fence, k.abandoned_fence)
                        ) AS k
                  WHERE %2$s AND %3$s ORDER BY k.created_at DESC LIMIT %4$s)
                UNION ALL
                (SELECT *
                   FROM (SELECT d.scope, d.key, d.request_path, d.request_hash, d.fence, NULL::int AS response_status,
                                d.first_attempt_at AS created_at, d.dropped_at AS lease_until,
                                NULL::timestamptz AS completed_at, d.dropped_at AS expires_at, NULL::jsonb AS note,
                                d.reason, NULL::timestamptz AS deadline, true AS is_dropped
                           FROM guard.dropped_doubts AS d) AS k
                  WHERE %2$s ORDER BY k.created_at DESC LIMIT %5$s)) AS k
         ORDER BY k.created_at DESC, k.scope, k.key, k.is_dropped
         LIMIT %6$s
        $query$, v_now, v_where, v_state,
        -- LIMIT 0 leaves a table out. Citus refuses a constant false beside an outer join.
        CASE p_state WHEN 'dropped' THEN 0 ELSE p_limit END,
        CASE WHEN p_state NOT IN ('', 'dropped') THEN 0 ELSE p_limit END, p_limit);
END;
$function$;

COMMENT ON FUNCTION guard.operator_find(text, text, text, text, text, text, timestamptz, timestamptz, int) IS
'Finds the newest p_limit keys (1 to 100000), with their downstream keys and notes. A null filter matches every key.
  p_text    A key, a scope or one of its parts, a value in a note, or a downstream key. For the proxy''s scopes, it is
            "Header-Name: value", or a JWT''s issuer and subject with a space between them.
  p_state   A state of inspect; unsettled (in doubt, or with a note and no verdict); or dropped. A dropped row records
            doubt that its key no longer shows. Its verdict is purged, overwritten or covered, and expires_at says when.
  p_route   A path with or without its method, in which * stands for any text.
  p_status  The stored status, such as 500 or 5xx.
p_from and p_until bound the time of the first attempt. Without them, p_scope or p_state, it may read every key.
Raises IK014 for invalid arguments.';
