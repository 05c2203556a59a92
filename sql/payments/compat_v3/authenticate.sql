-- authenticate as servers of schema version 3 call it, during an upgrade. They know no
-- rights: to them, a key that may not do all is unknown.
CREATE OR REPLACE FUNCTION payments.authenticate(p_key_hash bytea)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN (SELECT a.merchant FROM payments.authorize(p_key_hash => p_key_hash) AS a WHERE a.may = 'refund');
END;
$function$;

COMMENT ON FUNCTION payments.authenticate(bytea) IS 'Of schema version 3, for its servers during an upgrade.';
