-- Decides who may call what. Only the owner may call a routine that is not listed here.
CREATE OR REPLACE FUNCTION guard.list_access()
RETURNS TABLE (access text, name text, routine regprocedure, is_entry boolean)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
ROWS 50
AS $function$
BEGIN
    RETURN QUERY
    SELECT a.kind, p.proname::text COLLATE "default", p.oid::regprocedure, p.proname = ANY (a.entries)
      FROM (VALUES
               ('service', ARRAY['claim', 'open_request'], ARRAY[
                   'start', 'start_in_transaction', 'finish', 'renew',
                   'complete', 'release', 'extend', 'abandon', 'hold', 'is_held', 'inspect', 'once',
                   'close_request', 'record_commit', 'extend_request', 'renew_request', 'hold_request',
                   'cancel_request', 'open_requests', 'close_requests',
                   'enter_request', 'store_request', 'record_claim', 'complete_request',
                   'purge', 'purge_batch', 'purge_expired', 'purge_job', 'table_pages',
                   'version', 'require_version', 'check_installation', 'stats', 'count_doubts',
                   'detect_loss', 'is_recovering', 'is_distributed', 'open_request_with_note', 'reference',
                   'resolve_key']),
               ('reconciler', ARRAY['next_doubt', 'settle_doubt'], ARRAY['lock_doubt', 'settle_doubt_with_remark'])
           ) AS a (kind, entries, others)
      JOIN pg_proc AS p ON p.pronamespace = 'guard'::regnamespace AND p.proname = ANY (a.entries || a.others);
END;
$function$;

COMMENT ON FUNCTION guard.list_access() IS
'Internal: the routines of each kind of access. An upgrade takes a grant on an entry routine to mean that kind.';
