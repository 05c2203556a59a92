-- What a claimed key may do with an order that is there already.
--
-- Locks: the order, its movements, stock. The caller holds the key.
CREATE OR REPLACE FUNCTION payments.charge_known_order(
    p_scope     text,
    p_key       text,
    p_fence     bigint,
    p_recovered boolean,
    p_merchant  text,
    p_order_id  text,
    p_charge_id text,
    p_provider  text,
    p_method    text,
    p_terms     text,
    p_amount    bigint,
    p_currency  text,
    p_number    text,
    p_spare     text,
    p_lease     interval,
    p_checkout  interval,
    p_quiet     interval
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now     timestamptz;
    v_order   payments.orders;
    v_row     payments.movements;
    v_outcome text;
BEGIN
    SELECT * INTO STRICT v_order FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    IF v_order.merchant <> p_merchant THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'order_taken');
    ELSIF v_order.amount <> p_amount OR v_order.currency <> p_currency THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'order_mismatch');
    END IF;

    -- What this key began and never answered goes first, and the payment that it made
    -- before its response expired.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.kind = 'charge' AND m.idempotency_key = p_key
       AND (m.movement_id = v_order.paid_charge_id
            OR v_order.paid_charge_id IS NULL
               AND (m.status IN ('processing', 'in_doubt') OR p_recovered AND m.failure_kind IS DISTINCT FROM 'unsent'))
     ORDER BY m.created_at DESC
     LIMIT 1;
    IF FOUND THEN
        RETURN payments.go_on(p_movement => v_row, p_fence => p_fence, p_lease => p_lease, p_quiet => p_quiet);
    END IF;

    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.movement_id = coalesce(v_order.paid_charge_id, v_order.open_charge_id);
    IF v_order.paid_charge_id IS NOT NULL THEN
        v_outcome := 'order_paid';
    ELSIF v_order.status = 'closed' OR v_order.cancelled_at IS NOT NULL OR v_order.expires_at <= v_now THEN
        v_outcome := 'order_closed';
        v_row := NULL;
    ELSIF v_row.status IN ('processing', 'in_doubt') THEN
        v_outcome := 'charge_in_progress';
    ELSIF v_row.status = 'pending' AND v_row.provider = p_provider AND v_row.method = p_method AND v_row.terms = p_terms
        AND coalesce(v_row.payable_until > v_now, true)
    THEN
        -- The same terms are the same charge, which the caller only has to answer.
        RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, v_row, NULL)::payments.answer;
    ELSIF v_row.status = 'pending' THEN
        RETURN ROW('close_first', p_fence, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, v_row, NULL)::payments.answer;
    ELSE
        RETURN payments.add_charge(
            p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_order => v_order, p_charge_id => p_charge_id,
            p_provider => p_provider, p_method => p_method, p_terms => p_terms, p_number => p_number, p_spare => p_spare,
            p_lease => p_lease, p_checkout => p_checkout);
    END IF;
    RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => v_outcome, p_movement => v_row);
END;
$function$;

COMMENT ON FUNCTION payments.charge_known_order(text, text, bigint, boolean, text, text, text, text, text, text, bigint, text, text, text, interval, interval, interval) IS
'Internal: the part of begin_charge for an order that exists.';
