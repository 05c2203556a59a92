-- Stores further IDs that the provider has given to a charge, so that a search for any of them finds the charge.
-- Repeating the call changes nothing.
--
-- Locks: the rows that it inserts, in ascending order of provider_id.
CREATE OR REPLACE FUNCTION payments.add_provider_ids(p_merchant text, p_charge_id text, p_ids text[])
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_id text;
BEGIN
    FOREACH v_id IN ARRAY ARRAY(SELECT DISTINCT i.id FROM unnest(p_ids) AS i (id) WHERE char_length(i.id) BETWEEN 1 AND 255 ORDER BY i.id) LOOP
        INSERT INTO payments.provider_ids (provider_id, merchant, charge_id) VALUES (v_id, p_merchant, p_charge_id) ON CONFLICT DO NOTHING;
    END LOOP;
END;
$function$;

COMMENT ON FUNCTION payments.add_provider_ids(text, text, text[]) IS 'Internal: stores p_ids for the charge, except nulls and empty texts.';
