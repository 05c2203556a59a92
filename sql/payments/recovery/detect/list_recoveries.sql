-- Lists the recovery windows, except provisional ones. On Citus, the result combines each worker's windows with the
-- coordinator's, which date from before the database was distributed.
CREATE OR REPLACE FUNCTION payments.list_recoveries()
RETURNS SETOF payments.recovery
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN QUERY
    SELECT a.detected_at, a.since, a.ends_after, a.swept_to, a.listed, coalesce(a.narrowed_at, a.ended_at), a.awaited, a.conclusive, a.narrowed_at,
           a.verdict
      FROM (SELECT r.* FROM payments.recoveries AS r WHERE r.detected_at > '-infinity'
            UNION ALL
            SELECT r.*
              FROM payments.run_on_workers(p_query => $query$SELECT coalesce(jsonb_agg(r), '[]') FROM payments.recoveries AS r$query$) AS w,
                   jsonb_populate_recordset(NULL::payments.recovery, w.w::jsonb) AS r) AS a
     WHERE a.awaited IS NULL;
END;
$function$;

COMMENT ON FUNCTION payments.list_recoveries IS
'Internal: all announced recovery windows, open or ended. A narrowed one counts as ended.';
