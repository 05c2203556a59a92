-- A refund of ours whose row was lost looks like an external one once the provider reports it.
-- The retry of its request takes it over instead of refunding again.
--
-- The caller holds the key and has locked the order.
CREATE OR REPLACE FUNCTION payments.adopt_refund(p_charge payments.movements, p_request payments.movements, p_prefix text)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_id         text := payments.derive_refund_id(p_order_id => p_charge.order_id, p_request => p_request);
    v_recovering boolean := EXISTS (SELECT 1 FROM payments.recoveries AS r WHERE r.ended_at IS NULL);
    v_row        payments.movements;
BEGIN
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id AND m.kind = 'refund'
       AND NOT m.direct AND m.amount = p_request.amount AND m.status <> 'failed'
       -- Outside a window, a client's own ID on an external refund gets refund_exists.
       AND (v_recovering OR m.movement_id IS DISTINCT FROM p_request.movement_id)
       AND (m.number = ANY (payments.list_refund_references(p_charge => p_charge, p_refund_id => v_id, p_attempt => 1, p_prefix => p_prefix))
            OR v_recovering AND m.trade_no IS NULL AND m.amount = p_charge.amount)
       AND NOT EXISTS (SELECT 1 FROM payments.movements AS t
                        WHERE t.movement_id = v_id AND t.movement_id <> m.movement_id AND (t.merchant = m.merchant OR t.account = m.account))
     LIMIT 1;
    UPDATE payments.movements AS m
       SET movement_id = v_id, idempotency_key = p_request.idempotency_key, terms = md5(p_request.idempotency_key), fence = p_request.fence,
           direct = true, metadata = p_request.metadata
     WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id
    RETURNING m.* INTO v_row;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.adopt_refund(payments.movements, payments.movements, text) IS
'Internal: the refund that p_request made before its row was lost; null if there is none.';
