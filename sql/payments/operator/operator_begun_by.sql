-- Finds the charges and refunds that the given idempotency keys started. Movements have no index on the key, because
-- such an index would slow every charge. So the function reads the order ID from the key's stored response, and
-- searches that order. A key may have no response yet or may have been purged. The function therefore also scans all
-- unresolved movements, and the most recent charges and refunds (c_newest of each).
--
-- Plans: enable_sort is off because the planner underestimates how many refunds there are. It would read and sort all
-- of them to find the newest.
CREATE OR REPLACE FUNCTION payments.operator_begun_by(p_keys text[], p_scope text DEFAULT NULL)
RETURNS SETOF text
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
    c_newest CONSTANT int := 5000;
    v_scopes text[];
    v_orders text[];
BEGIN
    IF p_scope IS NOT NULL THEN
        v_scopes := ARRAY[p_scope];
    ELSIF guard.is_distributed() THEN -- Citus has no recursive queries across shards
        v_scopes := ARRAY(SELECT DISTINCT a.merchant FROM payments.api_keys AS a WHERE a.key_hash > '');
    ELSE
        WITH RECURSIVE scopes (scope) AS (
            SELECT min(k.scope) FROM guard.idempotency_keys AS k
            UNION ALL
            SELECT (SELECT min(k.scope) FROM guard.idempotency_keys AS k WHERE k.scope > s.scope) FROM scopes AS s WHERE s.scope IS NOT NULL
        )
        SELECT array_agg(s.scope) INTO v_scopes FROM scopes AS s;
    END IF;
    v_orders := ARRAY(SELECT substring(encode(k.response_body, 'escape') FROM '"order_id":"([^"\\]+)"')
                        FROM guard.idempotency_keys AS k WHERE k.scope = ANY (v_scopes) AND k.key = ANY (p_keys));
    RETURN QUERY
    WITH near AS (
        SELECT m.movement_id, m.merchant, m.idempotency_key FROM payments.movements AS m
         WHERE v_orders <> '{}' AND m.order_id = ANY (v_orders)
        UNION ALL
        SELECT m.movement_id, m.merchant, m.idempotency_key FROM payments.movements AS m WHERE m.due_at IS NOT NULL
        UNION ALL
        (SELECT m.movement_id, m.merchant, m.idempotency_key
           FROM payments.movements AS m
          WHERE m.movement_id >= 'ch_' AND m.movement_id < 'ch_~'
          ORDER BY m.movement_id DESC
          LIMIT c_newest)
        UNION ALL
        (SELECT m.movement_id, m.merchant, m.idempotency_key
           FROM payments.movements AS m
          WHERE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
            AND m.kind COLLATE "C" = 'refund' -- matches the index movements_apart, to avoid sorting every refund
          ORDER BY m.created_at DESC
          LIMIT c_newest)
    )
    SELECT DISTINCT n.movement_id
      FROM near AS n
     WHERE n.idempotency_key = ANY (p_keys) AND (p_scope IS NULL OR n.merchant = p_scope) IS TRUE;
END;
$function$;

COMMENT ON FUNCTION payments.operator_begun_by(text[], text) IS
'Internal: the charges and refunds that one of p_keys began, of a merchant or of all. One whose key''s response has expired is found
while it is among the newest 5,000.';
