-- Hashes a metadata value for search. It ignores letter case and surrounding spaces. In a phone number, it also
-- ignores punctuation and leading zeros.
CREATE OR REPLACE FUNCTION payments.derive_search_term(p_value text)
RETURNS bytea
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN substr(sha256(convert_to(
        CASE WHEN p_value ~ '^[-+() 0-9]{7,}$' THEN ltrim(translate(p_value, '-+() ', ''), '0')
             ELSE lower(btrim(p_value) COLLATE "default") END, 'UTF8')), 1, 12);
END;
$function$;

COMMENT ON FUNCTION payments.derive_search_term(text) IS 'Internal: the term under which payments.search_terms lists a metadata value.';
