CREATE OR REPLACE FUNCTION guard.build_response(
    p_outcome   text,
    p_status    int,
    p_headers   text,
    p_body      bytea,
    OUT status  int,
    OUT headers text,
    OUT body    text
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_problem jsonb;
BEGIN
    IF p_outcome = 'replay' THEN
        status := p_status;
        headers := (p_headers::jsonb || '{"Idempotency-Replayed": "true"}')::text;
        body := coalesce(convert_from(p_body, 'UTF8'), '');
        RETURN;
    END IF;
    v_problem := guard.get_contract() -> p_outcome;
    status := (v_problem ->> 'status')::int;
    headers := jsonb_strip_nulls(jsonb_build_object(
        'Content-Type', 'application/problem+json', 'Retry-After', nullif(v_problem ->> 'retry_after', '0')))::text;
    body := (v_problem - 'retry_after')::text;
END;
$function$;

COMMENT ON FUNCTION guard.build_response(text, int, text, bytea) IS
'Internal: the HTTP response for a replay of the given response, or for the refusal that p_outcome names.';
