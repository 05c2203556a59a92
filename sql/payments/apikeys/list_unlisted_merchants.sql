-- Lists the merchants that have a valid API key, but are not in the merchants file. They are paid through the shared
-- provider accounts. That is allowed, but it is also what happens when a merchant's name is misspelled.
CREATE OR REPLACE FUNCTION payments.list_unlisted_merchants(p_listed text[])
RETURNS text[]
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
BEGIN
    RETURN ARRAY(
        SELECT a.merchant FROM payments.api_keys AS a WHERE a.revoked_at IS NULL
        EXCEPT
        SELECT unnest(p_listed)
         ORDER BY 1);
END;
$function$;

COMMENT ON FUNCTION payments.list_unlisted_merchants(text[]) IS
'The merchants with a valid API key that are not in p_listed.';
