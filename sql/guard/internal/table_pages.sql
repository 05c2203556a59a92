-- Reports the size of the key table, even to a caller that has no access to the table. stats and the install script use it.
CREATE OR REPLACE FUNCTION guard.table_pages()
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN pg_relation_size('guard.idempotency_keys') / current_setting('block_size')::bigint;
END;
$function$;

COMMENT ON FUNCTION guard.table_pages() IS
'Internal: the size of the key table in pages.';
