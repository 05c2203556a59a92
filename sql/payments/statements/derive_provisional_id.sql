-- Derives the ID of the provisional movement that a statement line shows, from the line's day and its case's event key.
CREATE OR REPLACE FUNCTION payments.derive_provisional_id(p_day date, p_key text)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN 'st_' || (p_day - date '2000-01-01')::text || '_' || p_key;
END;
$function$;

COMMENT ON FUNCTION payments.derive_provisional_id(date, text) IS
'Internal: st_, the days since 2000, and the key. It is null without a day.';
