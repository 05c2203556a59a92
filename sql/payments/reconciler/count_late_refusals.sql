-- Counts the orders that were refused over an hour ago, and whose buyers are still owed money. A refund that has been
-- sent counts as returned, because a bank may need days for it.
CREATE OR REPLACE FUNCTION payments.count_late_refusals(OUT orders bigint, OUT oldest timestamptz)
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
    -- With a join, the planner could start from the orders.
    SELECT count(*), min(w.refused_at) INTO orders, oldest
      FROM (SELECT (SELECT o.refused_at FROM payments.orders AS o
                     WHERE o.merchant = r.merchant AND o.order_id = r.order_id)
              FROM payments.returns AS r WHERE r.owed > 0 AND r.refusal IS NOT NULL) AS w (refused_at)
     WHERE w.refused_at < v_before;
END;
$function$;

COMMENT ON FUNCTION payments.count_late_refusals() IS
'How many refused orders are unrefunded after an hour, and when the oldest was refused. For operators and a metric.';
