-- Describes the latest recovery window. This function writes nothing, so it cannot open a window for a new loss of
-- commits. Call get_recovery first for that.
CREATE OR REPLACE FUNCTION payments.recovery_status()
RETURNS TABLE (detected_at timestamptz, since timestamptz, ends_after timestamptz, ended_at timestamptz, swept boolean, listed text[], checked bigint, waiting bigint,
               verdict text)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_windows timestamptz[];
BEGIN
    -- On Citus, each worker has its own window. Combine those that are still open into one row.
    SELECT max(r.detected_at), min(r.since), max(r.ends_after), r.ended_at, bool_and(r.swept_to IS NULL), min(r.listed), array_agg(r.detected_at),
           max(r.verdict)
      INTO detected_at, since, ends_after, ended_at, swept, listed, v_windows, verdict
      FROM payments.list_recoveries() AS r
     GROUP BY r.ended_at
     ORDER BY r.ended_at IS NULL DESC, 1 DESC
     LIMIT 1;
    IF FOUND THEN
        SELECT count(*) INTO checked FROM payments.order_lookups AS l WHERE l.order_id > '' AND l.detected_at = ANY (v_windows) AND l.due_at IS NULL;
        SELECT count(*) INTO waiting FROM payments.order_lookups AS l WHERE l.due_at IS NOT NULL;
        RETURN NEXT;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.recovery_status() IS
'The latest recovery window, open or ended, with the numbers of orders that are checked and waiting; no row if there never was one.';
