-- Stores another charge of an order under the first number that is free. One whose
-- request its provider never had is sent again as it was, under the same number.
--
-- Locks: stock. The caller holds the key and has locked the order.
CREATE OR REPLACE FUNCTION payments.add_charge(
    p_scope     text,
    p_key       text,
    p_fence     bigint,
    p_order     payments.orders,
    p_charge_id text,
    p_provider  text,
    p_method    text,
    p_terms     text,
    p_number    text,
    p_spare     text,
    p_lease     interval,
    p_checkout  interval
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now     timestamptz;
    v_attempt int;
    v_number  text;
    v_ends    timestamptz;
    v_row     payments.movements;
BEGIN
    IF NOT payments.reserve_stock(p_merchant => p_order.merchant, p_order_id => p_order.order_id) THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_outcome => 'out_of_stock');
    END IF;
    v_now := clock_timestamp();
    -- Should the earlier request arrive after all, the provider sees by the number that
    -- this is the same payment. After an hour none arrives any more.
    UPDATE payments.movements AS m
       SET status = 'processing', idempotency_key = p_key, fence = p_fence, failure_kind = NULL, failure_code = NULL,
           failure_message = NULL, due_at = v_now + p_lease, sent_at = v_now, updated_at = v_now
     WHERE m.order_id = p_order.order_id
       AND m.movement_id = (
           SELECT u.movement_id
             FROM payments.movements AS u
            WHERE u.order_id = p_order.order_id AND u.kind = 'charge' AND u.failure_kind = 'unsent' AND u.number IS NOT NULL
              AND u.provider = p_provider AND u.method = p_method AND u.terms = p_terms
              AND u.updated_at > v_now - interval '1 hour' AND coalesce(u.payable_until > v_now, true)
            ORDER BY u.updated_at DESC
            LIMIT 1)
    RETURNING m.* INTO v_row;
    IF FOUND THEN
        UPDATE payments.orders AS o
           SET status = 'processing', open_charge_id = v_row.movement_id, plain = false, due_at = NULL, updated_at = v_now
         WHERE o.order_id = p_order.order_id;
        RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, true, NULL, NULL, NULL, v_row, NULL)::payments.answer;
    END IF;

    v_ends := CASE WHEN p_order.ends THEN p_order.expires_at ELSE v_now + p_checkout END;
    SELECT 1 + count(*)::int INTO v_attempt
      FROM payments.movements AS m WHERE m.order_id = p_order.order_id AND m.kind = 'charge';
    FOREACH v_number IN ARRAY ARRAY[p_number, p_spare] LOOP
        -- A charge of schema version 3 has its order's number, and no column for it.
        CONTINUE WHEN v_number <> p_spare AND EXISTS (
            SELECT FROM payments.movements AS m
             WHERE m.order_id = p_order.order_id AND m.kind = 'charge' AND m.provider = p_provider AND m.number IS NULL);
        INSERT INTO payments.movements (
            movement_id, order_id, merchant, idempotency_key, fence, provider, method, terms, number, amount, currency,
            attempt, status, payable_until, due_at, sent_at, created_at, updated_at)
        VALUES (
            p_charge_id, p_order.order_id, p_order.merchant, p_key, p_fence, p_provider, p_method, p_terms, v_number, p_order.amount,
            p_order.currency, v_attempt, 'processing', v_ends, v_now + p_lease, v_now, v_now, v_now)
        ON CONFLICT DO NOTHING;
        IF FOUND THEN
            UPDATE payments.orders AS o
               SET status = 'processing', open_charge_id = p_charge_id, plain = false, due_at = NULL, updated_at = v_now,
                   expires_at = v_ends
             WHERE o.order_id = p_order.order_id;
            RETURN ROW('claimed', p_fence, false, NULL, NULL, NULL, NULL, true, v_number, v_now, v_ends, NULL, NULL)::payments.answer;
        END IF;
    END LOOP;
    RAISE EXCEPTION 'p_number and p_spare are other charges'' numbers' USING ERRCODE = 'IK104';
END;
$function$;

COMMENT ON FUNCTION payments.add_charge(text, text, bigint, payments.orders, text, text, text, text, text, text, interval, interval) IS
'Internal: a new charge beside the earlier ones of its order, which is then the one to pay.';
