-- Hashes the installation ID together with p_parts. An ID that is derived from this hash is the same after a database
-- restore, so the provider recognizes a repeated request.
CREATE OR REPLACE FUNCTION payments.derive_digits(p_parts text[])
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN left(encode(sha256(convert_to(array_to_string(payments.get_installation() || p_parts, E'\n'), 'UTF8')), 'hex'), 32);
END;
$function$;

COMMENT ON FUNCTION payments.derive_digits(text[]) IS
'Internal: 32 hexadecimal digits of SHA-256 over the installation ID and p_parts, joined by line feeds.';
