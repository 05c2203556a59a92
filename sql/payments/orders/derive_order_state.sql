-- Returns an order together with the fields that no column stores. Call this function from a PL/pgSQL loop, not from a
-- query on a table. It runs queries of its own, which Citus does not allow inside another query.
--
-- If a migration changes payments.order_state, rename this function. A read that waited for the migration expects the
-- old attributes. A missing function gives it a 503, which clients retry, while other attributes would give it a 500.
CREATE OR REPLACE FUNCTION payments.derive_order_state(p_order payments.orders)
RETURNS payments.order_state
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_state    payments.order_state := jsonb_populate_record(NULL::payments.order_state, to_jsonb(p_order));
    v_delivery record;
BEGIN
    IF payments.is_plainly_paid(p_order => p_order) THEN
        v_state.deliverable := true;
        v_state.refunding := 0::bigint;
        v_state.disputed := 0::bigint;
        RETURN v_state;
    END IF;
    v_delivery := payments.decide_delivery(p_order => p_order);
    v_state.deliverable := v_delivery.reason IS NULL;
    v_state.undeliverable_reason := v_delivery.reason;
    v_state.refunding := v_delivery.refunding;
    SELECT coalesce(sum(m.amount), 0)::bigint INTO v_state.disputed
      FROM payments.movements AS m
     WHERE m.merchant = p_order.merchant AND m.order_id = p_order.order_id AND m.of_id = p_order.paid_charge_id
       AND (m.kind = 'dispute') IS TRUE
       AND m.status IN ('pending', 'succeeded');
    RETURN v_state;
END;
$function$;

COMMENT ON FUNCTION payments.derive_order_state(payments.orders) IS 'Internal: an order as the API reads it.';
