-- Lists the payments whose buyers are owed money, as operator_orders lists orders. A row's amount is the debt,
-- and its provider and currency are the payment's. It also has the payment's charge_id.
--
-- Plans: the settings make the query read the index returns_owed in its order, and look each order up.
CREATE OR REPLACE FUNCTION payments.list_debts(
    p_merchant text,
    p_provider text,
    p_from     timestamptz,
    p_until    timestamptz,
    p_after    jsonb,
    p_limit    int,
    p_amounts  jsonb
)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET jit = off
AS $function$
DECLARE
    v_rows jsonb;
BEGIN
    SELECT jsonb_agg(to_jsonb(d.*)) INTO v_rows
      FROM (SELECT r.ordered_at AS at, r.charge_id AS key, r.charge_id, r.owed, r.provider, o.order_id, o.merchant,
                   o.status, r.owed AS amount, c.currency, o.refunded, o.created_at, o.updated_at
              FROM payments.returns AS r
              JOIN LATERAL (SELECT * FROM payments.orders AS k
                             WHERE k.merchant = r.merchant AND k.order_id = r.order_id OFFSET 0) AS o ON true
             JOIN LATERAL (SELECT k.currency FROM payments.movements AS k
                             WHERE k.merchant = r.merchant AND k.movement_id = r.charge_id OFFSET 0) AS c ON true
             WHERE r.owed > 0 AND r.ordered_at >= p_from AND r.ordered_at < p_until
               AND ((p_after IS NULL
                     OR (r.ordered_at, r.charge_id) < ((p_after ->> 'at')::timestamptz, p_after ->> 'key'))
                    AND r.merchant = coalesce(p_merchant, r.merchant) AND r.provider = coalesce(p_provider, r.provider))
                   IS TRUE
               AND (p_amounts IS NULL OR r.owed <@ coalesce(p_amounts ->> c.currency, p_amounts ->> '')::int8range)
             ORDER BY r.ordered_at DESC, r.charge_id DESC
             LIMIT p_limit) AS d;
    RETURN jsonb_build_object('rows', coalesce(v_rows, '[]'), 'next', CASE WHEN jsonb_array_length(v_rows) = p_limit
        THEN jsonb_build_object('at', v_rows -> -1 -> 'at', 'key', v_rows -> -1 -> 'key') END);
END;
$function$;

COMMENT ON FUNCTION payments.list_debts(text, text, timestamptz, timestamptz, jsonb, int, jsonb) IS
'Internal: the state owed of operator_orders.';
