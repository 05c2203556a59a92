-- Starts the import of a statement file, unless the file has been imported before. Such a file is skipped even if a
-- later import has replaced it, so that importing a whole folder again does not bring the outdated file back. The
-- exception is a replaced file that has just been downloaded from the provider (p_download): it is the provider's
-- current version, so it is imported again.
CREATE OR REPLACE FUNCTION payments.statement_begin(p_account text, p_sha256 text, p_complete_days date[], p_download boolean)
RETURNS TABLE (
    outcome   text,
    import_id bigint
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT CASE WHEN i.status = 'active' THEN 'duplicate' ELSE 'replaced' END, i.import_id
      FROM payments.statement_imports AS i
     WHERE i.account = p_account AND i.sha256 = p_sha256 AND i.complete_days @> p_complete_days
       AND (NOT i.batch OR p_complete_days = '{}') AND (i.status = 'active' OR i.status = 'replaced' AND NOT p_download)
     ORDER BY i.status
     LIMIT 1;
    IF NOT FOUND THEN
        RETURN QUERY SELECT 'new', nextval('payments.statement_imports_import_id_seq');
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.statement_begin IS
'Returns duplicate or replaced and the earlier import of this file, or new and the number for statement_store and statement_finish. All
three run in one transaction that holds the import lock.';
