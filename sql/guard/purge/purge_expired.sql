-- Locks: the same as purge_batch.
CREATE OR REPLACE FUNCTION guard.purge_expired()
RETURNS int
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN (guard.purge_batch(p_batch => 1000, p_from => '-infinity', p_in_doubt_grace => '30 days')).deleted;
END;
$function$;

COMMENT ON FUNCTION guard.purge_expired() IS
'Deletes at most 1000 of the keys that purge would delete (on Citus, per shard), and returns their number. Commit and
repeat until it returns 0. Unlike purge, it also works inside a transaction.';
