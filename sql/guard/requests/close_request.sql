-- Locks: the key's row.
CREATE OR REPLACE FUNCTION guard.close_request(
    p_scope        text,
    p_key          text,
    p_fence        text,
    p_recovered    boolean,
    p_target       text,
    p_request_hash bytea,
    p_status       int,
    p_headers      text,
    p_body         bytea,
    p_result       text DEFAULT 'by_status',
    p_transaction  text DEFAULT 'none',
    p_recovers     boolean DEFAULT false,
    p_store_408    boolean DEFAULT false,
    p_ttl_seconds  double precision DEFAULT 86400,
    p_schema       text DEFAULT NULL,
    OUT outcome    text,
    OUT status     int,
    OUT headers    text,
    OUT body       bytea
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_fence   bigint := p_fence::bigint;
    v_headers jsonb := p_headers::jsonb;
    v_result  guard.result;
BEGIN
    IF (p_result = 'by_status' AND p_status BETWEEN 200 AND 306 OR p_result = 'success' AND p_status BETWEEN 100 AND 599)
        AND p_transaction IN ('committing', 'none', 'open')
    THEN
        outcome := guard.complete_request(p_scope, p_key, v_fence, p_status, v_headers, p_body, false);
        IF outcome = 'completed' THEN
            status := 0;
            headers := '{}';
            RETURN;
        END IF;
    END IF;

    v_result := guard.end_request(
        p_scope => p_scope, p_key => p_key, p_fence => v_fence, p_recovered => p_recovered, p_target => p_target,
        p_request_hash => p_request_hash, p_status => p_status, p_headers => v_headers, p_body => p_body,
        p_result => coalesce(p_result, 'by_status'), p_transaction => CASE p_transaction WHEN 'committing' THEN 'open' ELSE p_transaction END,
        p_recovers => p_recovers, p_store_408 => p_store_408, p_ttl => make_interval(secs => p_ttl_seconds));
    v_result := guard.check_replay(p_scope, p_key, p_schema, v_result);
    outcome := v_result.outcome;
    IF p_transaction = 'committing' AND outcome <> 'completed' THEN
        RAISE EXCEPTION 'the response was not stored (%), so this transaction must not commit', outcome USING ERRCODE = 'IK019';
    END IF;
    IF outcome <> 'replay' THEN
        v_result := NULL;
    END IF;
    status := coalesce(v_result.response_status, 0);
    headers := coalesce(v_result.response_headers::text, '{}');
    body := v_result.response_body;
END;
$function$;

COMMENT ON FUNCTION guard.close_request(text, text, text, boolean, text, bytea, int, text, bytea, text, text, boolean, boolean, double precision, text) IS
'Ends a request that open_request claimed. It is safe to repeat. p_headers is a JSON object, and a null p_body means that
the response was too large to store. p_result is one of:
  success    Store the response. The handler''s rows commit with it.
  failure    Store the response, such as a decline. The handler''s rows roll back.
  no_effect  Release the key, unless it has recorded effects or an earlier attempt may have done the work.
  unknown    Leave the key in doubt and record that it may have effects.
  by_status  307 and 308 are a router''s redirects, and mean no_effect. 401, 425, 429 and 5xx are errors, and so is 408
             unless p_store_408 is set. Any other status means success below 400 and failure from 400.
p_transaction is one of:
  open        This call is inside the handler''s transaction. Commit only if the outcome is completed. Otherwise, or if the
              commit fails, roll back and call again with ended.
  committing  The same, but any other outcome raises IK019. COMMIT can therefore be sent without waiting for the result.
  ended       The transaction rolled back. An error or a success releases the key, unless it has recorded effects or
              p_recovers is set.
  none        The handler used no transaction of the guard. An error is treated as unknown.
A key with a note is released only if its first attempt passes no_effect as p_result.
With p_recovers, an error with status 408, 503 or 504 keeps the lease until it expires, because the handler may still be running.
The outcome is one of:
  completed, released, abandoned  Send the handler''s response.
  replay                          Send the status, headers and body of this result.
  conflict                        Another attempt took the key over. Respond with 409.
  other_schema                    Another attempt completed the key under another p_schema. Respond with 422.
  failed                          The handler''s transaction did not commit. Respond with 500.
Raises IK016 for another p_transaction, IK018 for another p_result, and the errors of complete.';
