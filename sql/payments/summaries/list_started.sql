-- Reads the next batch of orders, charges and refunds, starting with the oldest. update_summaries builds the console's
-- search terms from their metadata, and erase_old_orders uses them to find old orders.
--
-- No index covers all these rows by time, so they are found in three ways:
--   - Charges are found by the time in their ID.
--   - Refunds are found through the index movements_apart.
--   - Orders are found through the index orders_exceptions, which has only those with a refunded amount or with
--     fast_path = false.
-- Any other order was created together with its only charge, and that charge has the order's metadata. Reading the
-- charge is therefore enough.
CREATE OR REPLACE FUNCTION payments.list_started(p_from timestamptz, p_until timestamptz, p_batch int)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    c_tick  CONSTANT interval := interval '1 millisecond';
    v_first text := payments.charge_id_at(p_at => p_from);
    v_last  text := payments.charge_id_at(p_at => p_until);
    v_id    text;
    v_until timestamptz;
    v_rows  jsonb;
BEGIN
    SELECT m.movement_id INTO v_id
      FROM payments.movements AS m
     WHERE m.movement_id >= v_first AND m.movement_id < v_last
     ORDER BY m.movement_id OFFSET p_batch LIMIT 1;
    v_until := least(p_until, payments.charge_time(p_charge_id => v_id) + c_tick);
    SELECT least(v_until, min(b.at) + c_tick) INTO v_until
      FROM ((SELECT o.created_at FROM payments.orders AS o
              WHERE (o.refunded > 0 OR NOT o.fast_path) AND o.created_at >= p_from AND o.created_at < v_until
              ORDER BY o.created_at OFFSET p_batch LIMIT 1)
            UNION ALL
            (SELECT m.created_at FROM payments.movements AS m
              WHERE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
                AND m.kind COLLATE "C" = 'refund' AND m.created_at >= p_from AND m.created_at < v_until
              ORDER BY m.created_at OFFSET p_batch LIMIT 1)) AS b (at);
    v_last := payments.charge_id_at(p_at => v_until);

    SELECT jsonb_agg(to_jsonb(s.*)) INTO v_rows
      FROM (SELECT m.merchant, m.order_id, m.created_at AS started_at, m.metadata
              FROM payments.movements AS m WHERE m.movement_id >= v_first AND m.movement_id < v_last
            UNION ALL
            SELECT o.merchant, o.order_id, o.created_at, o.metadata
              FROM payments.orders AS o WHERE (o.refunded > 0 OR NOT o.fast_path) AND o.created_at >= p_from AND o.created_at < v_until
            UNION ALL
            SELECT m.merchant, m.order_id, m.created_at, m.metadata
              FROM payments.movements AS m
             WHERE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
               AND m.kind COLLATE "C" = 'refund' AND m.created_at >= p_from AND m.created_at < v_until) AS s;
    RETURN jsonb_build_object('until', v_until, 'rows', coalesce(v_rows, '[]'));
END;
$function$;

COMMENT ON FUNCTION payments.list_started(timestamptz, timestamptz, int) IS
'Internal: "rows" has merchant, order_id, started_at and metadata of what started from p_from until before "until". That is p_until,
or earlier if there are more than p_batch orders, charges or refunds.';
