-- Counts the extra payments whose automatic refund the provider has not accepted within an hour. Every retry changes
-- updated_at, so the age comes from created_at.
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
    -- With a join, the planner could start from the movements.
    SELECT count(*), min(w.since) INTO refunds, oldest
      FROM (SELECT (SELECT min(m.created_at) FROM payments.movements AS m
                     WHERE m.merchant = r.merchant AND m.order_id = r.order_id AND m.of_id = r.charge_id
                       AND (m.origin = 'automatic' AND m.status IN ('processing', 'in_doubt')) IS TRUE)
              FROM payments.returns AS r WHERE r.owed > 0) AS w (since)
     WHERE w.since < v_before;
END;
$function$;

COMMENT ON FUNCTION payments.count_late_extra_payments() IS
'How many automatic refunds are not accepted after an hour, and when the oldest began. For operators and a metric.';
