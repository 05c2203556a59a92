-- Finds the merchants that have a valid API key, and are missing from the merchants file although they need an entry:
--   - A merchant that was listed would otherwise be paid through the shared provider accounts instead of its own.
--   - If the file lists anybody, only listed merchants may charge, so a merchant with orders could take no more.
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
            SELECT o.listed OR '' <> ANY (p_listed) FROM payments.orders AS o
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
'The merchants with a valid API key that are not in p_listed, but are in p_listed_before or have a recent listed order.
If p_listed names a merchant, any order counts.';
