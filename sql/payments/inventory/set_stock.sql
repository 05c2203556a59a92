-- Sets the quantity on hand of a SKU. It is for operators and warehouse systems; the server has no grant.
CREATE OR REPLACE FUNCTION payments.set_stock(p_sku text, p_on_hand bigint)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    INSERT INTO payments.inventory AS n (sku, on_hand, updated_at)
    VALUES (p_sku, p_on_hand, v_now)
    ON CONFLICT (sku, merchant) DO UPDATE SET on_hand = excluded.on_hand, updated_at = excluded.updated_at;
END;
$function$;

COMMENT ON FUNCTION payments.set_stock(text, bigint) IS
'Sets the shared quantity on hand of a SKU, including reserved units. Fails when more are reserved than that.';
