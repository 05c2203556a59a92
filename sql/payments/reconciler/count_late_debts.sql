-- Counts the debts that payonce set out to refund by itself over an hour ago:
--   refusals  The order was refused, and its buyer is still owed money.
--   extras    The provider has not accepted the automatic refund of an extra payment. Every retry changes that refund's
--             updated_at, so the age comes from created_at.
-- A refund that the provider has accepted is no debt, because a bank may need days for it.
CREATE OR REPLACE FUNCTION payments.count_late_debts(
    OUT refusals       bigint,
    OUT oldest_refusal timestamptz,
    OUT extras         bigint,
    OUT oldest_extra   timestamptz
)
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
    -- With a join, the planner could start from the orders or the movements.
    SELECT count(w.refused_at), min(w.refused_at), count(w.since), min(w.since)
      INTO refusals, oldest_refusal, extras, oldest_extra
      FROM (SELECT (SELECT o.refused_at FROM payments.orders AS o
                     WHERE o.merchant = r.merchant AND o.order_id = r.order_id
                       AND (r.refusal IS NOT NULL AND o.refused_at < v_before) IS TRUE),
                   (SELECT min(m.created_at) FROM payments.movements AS m
                     WHERE m.merchant = r.merchant AND m.order_id = r.order_id AND m.of_id = r.charge_id
                       AND (m.origin = 'automatic' AND m.status IN ('processing', 'in_doubt')
                            AND m.created_at < v_before) IS TRUE)
              FROM payments.returns AS r WHERE r.owed > 0) AS w (refused_at, since);
END;
$function$;

COMMENT ON FUNCTION payments.count_late_debts() IS
'How many refused orders and extra payments are unrefunded after an hour, and since when. For operators and metrics.';
