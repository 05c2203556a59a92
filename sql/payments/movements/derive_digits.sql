-- Hashes the installation ID with p_parts. IDs that are derived from it are the same after a restore,
-- so a provider recognizes a repeated request.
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
