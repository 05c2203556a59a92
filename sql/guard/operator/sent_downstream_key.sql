-- The proxy derives its downstream key itself, with another formula than the packages. This function has a copy of it.
CREATE OR REPLACE FUNCTION guard.sent_downstream_key(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea
)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_part  text;
    v_parts text := '';
    v_bytes bytea;
BEGIN
    IF p_scope !~ '^proxy/[^/]+/(header/|jwt/|fixed/|several/|anonymous$)' THEN
        RETURN guard.downstream_key(p_scope, p_key, p_request_path, p_request_hash);
    END IF;
    FOREACH v_part IN ARRAY ARRAY[p_scope, p_key, p_request_path, encode(p_request_hash, 'hex')] LOOP
        v_parts := v_parts || octet_length(v_part)::text || ':' || v_part;
    END LOOP;
    v_bytes := convert_to(encode(sha256(convert_to(v_parts, 'UTF8')), 'hex'), 'UTF8');
    v_bytes := substr(sha256(decode(repeat('00', 16), 'hex') || v_bytes), 1, 16);
    v_bytes := set_byte(v_bytes, 6, 128 + get_byte(v_bytes, 6) % 16); -- the UUID's version
    v_bytes := set_byte(v_bytes, 8, 128 + get_byte(v_bytes, 8) % 64); -- and its variant
    RETURN encode(v_bytes, 'hex')::uuid::text;
END;
$function$;

COMMENT ON FUNCTION guard.sent_downstream_key(text, text, text, bytea) IS
'Internal: the downstream key that a package or the proxy gave to the handler of a request.';
