-- Counts the extra payments whose automatic refund the provider has not accepted within an hour. Every retry changes
-- updated_at, so the age comes from created_at. A refund without a result always has a due_at.
CREATE OR REPLACE FUNCTION payments.count_late_extra_payments(OUT refunds bigint, OUT oldest timestamptz)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
DECLARE
    v_before timestamptz := clock_timestamp() - interval '1 hour';
BEGIN
    SELECT count(*), min(m.created_at) INTO refunds, oldest
      FROM payments.movements AS m
     WHERE m.due_at IS NOT NULL AND m.origin = 'automatic'
       AND (m.status IN ('processing', 'in_doubt') AND m.created_at < v_before) IS TRUE;
END;
$function$;

COMMENT ON FUNCTION payments.count_late_extra_payments() IS
'How many automatic refunds are not accepted after an hour, and when the oldest began. For operators and a metric.';
