-- Returns the installation's random ID, from which charge IDs and provider references are derived.
CREATE OR REPLACE FUNCTION payments.get_installation()
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN (SELECT i.installation_id FROM payments.installation AS i WHERE i.only_row);
END;
$function$;

COMMENT ON FUNCTION payments.get_installation() IS
'The ID of this installation. It tells our payments from those of other systems on the same provider account.';
