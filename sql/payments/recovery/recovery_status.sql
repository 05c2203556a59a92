-- Only reads. Call get_recovery first to notice a loss that no server has seen yet.
CREATE OR REPLACE FUNCTION payments.recovery_status()
RETURNS TABLE (detected_at timestamptz, since timestamptz, ends_after timestamptz, ended_at timestamptz, swept boolean, listed text[], checked bigint, waiting bigint)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN QUERY
    SELECT r.detected_at, r.since, r.ends_after, r.ended_at, r.swept_to IS NULL, r.listed,
           (SELECT count(*) FROM payments.order_lookups AS l WHERE l.order_id > '' AND l.detected_at = r.detected_at AND l.due_at IS NULL),
           (SELECT count(*) FROM payments.order_lookups AS l WHERE l.due_at IS NOT NULL)
      FROM payments.recoveries AS r
     ORDER BY r.detected_at DESC
     LIMIT 1;
END;
$function$;

COMMENT ON FUNCTION payments.recovery_status() IS
'The latest recovery window, open or ended, with the numbers of orders that are checked and waiting; no row if there never was one.';
