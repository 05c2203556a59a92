-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.finish(
    p_ticket    text,
    p_status    int,
    p_body      text DEFAULT '',
    p_headers   text DEFAULT '{"Content-Type": "application/json"}',
    p_result    text DEFAULT 'by_status',
    OUT status  int,
    OUT headers text,
    OUT body    text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_ticket  jsonb := guard.parse_ticket(p_ticket);
    v_scope   text := v_ticket ->> 'scope';
    v_key     text := v_ticket ->> 'key';
    v_fence   bigint := (v_ticket ->> 'fence')::bigint;
    v_headers jsonb;
    v_cookies jsonb;
    v_outcome text;
    v_closed  record;
BEGIN
    IF (p_status BETWEEN 100 AND 599) IS NOT TRUE THEN
        RAISE EXCEPTION 'p_status must be 100 to 599' USING ERRCODE = 'IK008';
    END IF;
    -- The work is already done, so accept every spelling of "nothing". PHP encodes an empty map as [].
    status := p_status;
    headers := CASE WHEN p_headers NOT IN ('', '[]', 'null') THEN p_headers ELSE '{}' END;
    v_headers := headers::jsonb;
    -- A package replays only strings, and many frameworks keep a header's value as a list or a number.
    IF NOT jsonb_path_query_array(v_headers, 'strict $.*.type()', '{}', true) <@ '["string"]' THEN
        -- Several cookies cannot share one header line (RFC 6265, section 3), so they stay a list.
        SELECT coalesce(jsonb_object_agg(h.key, j.joined) FILTER (WHERE NOT j.is_apart), '{}')::text,
               jsonb_object_agg(h.key, h.value) FILTER (WHERE j.is_apart)
          INTO headers, v_cookies
          FROM jsonb_each(v_headers) AS h,
               LATERAL (SELECT string_agg(e.value, ', '), lower(h.key) = 'set-cookie' AND count(e.value) > 1
                          FROM jsonb_array_elements_text('[]' || h.value) AS e) AS j (joined, is_apart)
         WHERE j.joined IS NOT NULL;
        v_headers := headers::jsonb;
    END IF;
    body := coalesce(p_body, '');
    -- The caller's transaction may contain its order. Only an error keeps a second order from committing.
    IF guard.classify_result(p_result, p_status, false) = 'success' THEN
        IF NOT guard.hold(v_scope, v_key, v_fence) THEN
            RAISE EXCEPTION 'this attempt no longer holds its key, so its transaction must not commit'
                USING ERRCODE = 'IK019';
        END IF;
        v_outcome := guard.complete_request(v_scope, v_key, v_fence, status, v_headers, convert_to(body, 'UTF8'));
    END IF;
    IF v_outcome IS DISTINCT FROM 'completed' THEN
        v_closed := guard.close_request(
            v_scope, v_key, v_fence::text, (v_ticket ->> 'recovered')::boolean, v_ticket ->> 'target',
            decode(v_ticket ->> 'hash', 'hex'), status, headers, convert_to(body, 'UTF8'), p_result,
            p_recovers => (v_ticket ->> 'recovers')::boolean, p_ttl_seconds => (v_ticket ->> 'ttl')::float8,
            p_schema => v_ticket ->> 'schema');
        IF v_closed.outcome NOT IN ('completed', 'released', 'abandoned') THEN
            SELECT * INTO status, headers, body
              FROM guard.build_response(v_closed.outcome, v_closed.status, v_closed.headers, v_closed.body);
            RETURN;
        END IF;
    END IF;
    IF v_cookies IS NOT NULL THEN
        headers := (v_headers || v_cookies)::text;
    END IF;
END;
$function$;

COMMENT ON FUNCTION guard.finish(text, int, text, text, text) IS
'Ends a request that start claimed, and returns the status, headers and body to send after the commit. Call it in the
transaction that writes the work''s rows. p_headers is a JSON object. Its numbers become strings, its lists are joined
with commas, and its nulls are left out. A Set-Cookie list of several cookies is returned as a list, and is not stored.
p_result is that of close_request: by default, a success or a decline is stored, and a 5xx leaves the key in doubt.
A success raises IK019 if the key was taken over or already has a response. Roll back and send 500; a retry gets the
stored response. Raises IK008, IK009, IK017 and IK018 for invalid arguments.';
