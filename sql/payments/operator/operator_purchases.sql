-- Returns what was bought in each order on one page of an operator's list. operator_orders and operator_movements do
-- not join this data themselves, because they are also called to compute totals over thousands of rows.
CREATE OR REPLACE FUNCTION payments.operator_purchases(
    p_merchants text[], p_order_ids text[], p_charge_ids text[] DEFAULT NULL)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_keys     text[] := ARRAY(SELECT k.merchant || chr(1) || k.order_id FROM ROWS FROM (unnest(p_merchants), unnest(p_order_ids)) AS k (merchant, order_id));
    v_disputes jsonb;
    v_refunded jsonb;
    v_rows     jsonb;
BEGIN
    -- These are separate statements because, on Citus, a query on a shard cannot call a function that reads tables.
    SELECT jsonb_object_agg(d.merchant || chr(1) || d.charge_id, d.dispute) INTO v_disputes
      FROM payments.list_disputed_charges(p_order_ids => p_order_ids) AS d;
    SELECT jsonb_object_agg(b.merchant || chr(1) || b.of_id, b.amount) INTO v_refunded
      FROM (SELECT m.merchant, m.of_id, sum(m.amount) AS amount FROM payments.movements AS m
             WHERE m.order_id = ANY (p_order_ids) AND (m.kind = 'refund' AND m.status = 'succeeded') IS TRUE
             GROUP BY m.merchant, m.of_id) AS b;
    SELECT jsonb_agg(to_jsonb(r.*) ORDER BY r.chosen, r.created_at) INTO v_rows
      FROM (SELECT o.merchant, o.order_id, m.movement_id AS charge_id, m.subject, m.created_at,
                   coalesce(o.metadata, '{}') || coalesce(m.metadata, '{}') AS metadata,
                   v_disputes ->> (o.merchant || chr(1) || m.movement_id) AS dispute,
                   v_refunded -> (o.merchant || chr(1) || m.movement_id) AS refunded,
                   m.movement_id = coalesce(o.paid_charge_id, o.open_charge_id) IS TRUE AS chosen
              FROM payments.orders AS o
              LEFT JOIN payments.movements AS m ON m.merchant = o.merchant AND m.order_id = o.order_id AND m.kind = 'charge'
             WHERE CASE WHEN p_charge_ids IS NULL THEN o.order_id = ANY (p_order_ids)
                        ELSE m.movement_id = ANY (p_charge_ids) END
               AND o.merchant || chr(1) || o.order_id = ANY (v_keys)
            OFFSET 0) AS r; -- Citus would flatten the subquery, and to_jsonb would lose the names of its columns.
    RETURN coalesce(v_rows, '[]');
END;
$function$;

COMMENT ON FUNCTION payments.operator_purchases(text[], text[], text[]) IS
'For operators: the subject, metadata, refunded sum and dispute of each charge of some orders, as a JSON array. The two arrays name the orders pair
by pair. A charge''s metadata includes its order''s, and an order without a charge has one element. The charge that pays an order
comes last, or else its newest. p_charge_ids leaves out all other charges.';
