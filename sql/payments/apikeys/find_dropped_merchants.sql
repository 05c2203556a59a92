-- Finds the merchants that were removed from the merchants file, but still have a valid API key. Such a merchant can
-- still create charges. But without its entry in the file, the money would go to the provider accounts that all
-- unlisted merchants share, instead of the merchant's own.
CREATE OR REPLACE FUNCTION payments.find_dropped_merchants(p_listed text[], p_listed_before text[])
RETURNS text[]
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    c_recent   CONSTANT int := 100;
    v_merchant text;
    v_found    text[] := ARRAY[]::text[];
BEGIN
    FOR v_merchant IN SELECT a.merchant FROM payments.api_keys AS a WHERE a.revoked_at IS NULL EXCEPT SELECT unnest(p_listed) ORDER BY 1 LOOP
        IF v_merchant = ANY (p_listed_before) OR true IN (
            SELECT o.listed FROM payments.orders AS o
             WHERE o.merchant = v_merchant AND o.merchant COLLATE "POSIX" = v_merchant
             ORDER BY o.created_at DESC
             LIMIT c_recent)
        THEN
            v_found := v_found || v_merchant;
        END IF;
    END LOOP;
    RETURN v_found;
END;
$function$;

COMMENT ON FUNCTION payments.find_dropped_merchants(text[], text[]) IS
'The merchants with a valid API key that are not in p_listed, but are in p_listed_before or have a recent listed order.';
