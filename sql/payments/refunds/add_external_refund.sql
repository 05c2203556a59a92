-- Stores a refund that payonce did not ask for, such as one from the provider's dashboard.
--
-- The caller has locked the order. The new row is 'processing', so the caller must then apply the provider's report to
-- it (apply_evidence).
CREATE OR REPLACE FUNCTION payments.add_external_refund(
    p_charge   payments.movements,
    p_number   text,
    p_trade_no text,
    p_amount   bigint,
    p_prefix   text DEFAULT NULL,
    p_at       timestamptz DEFAULT NULL
)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_at     timestamptz := CASE WHEN p_at <= v_now + interval '10 seconds' THEN p_at END;
    v_id     text;
    v_ref    text;
    v_failed payments.movements;
    v_row    payments.movements;
BEGIN
    -- Try three refund IDs in turn, and use the first that is free:
    --   1. The refund's reference at the provider, without our prefix. If a client then requests a refund with that
    --      ID, start_refund sees that it exists.
    --   2. For a full refund, an ID made from the charge's ID: ch_123 gives rf_123. get_movement can work out the
    --      charge from rf_123, so this ID keeps working even if adopt_refund later renames the refund.
    --   3. A random ID.
    FOREACH v_ref IN ARRAY ARRAY[p_number, CASE WHEN p_amount = p_charge.amount THEN 'rf_' || substr(p_charge.movement_id, 4) END,
                                 'rf_' || replace(gen_random_uuid()::text, '-', '')] LOOP
        CONTINUE WHEN (char_length(v_ref) <= 64) IS NOT TRUE;
        v_id := CASE WHEN v_ref = p_number AND starts_with(v_ref, p_prefix) AND v_ref NOT IN (p_prefix, coalesce(p_trade_no, ''))
                     THEN substr(v_ref, char_length(p_prefix) + 1) ELSE v_ref END;
        INSERT INTO payments.movements AS m (
            movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, account, number, trade_no, direct,
            amount, currency, status, origin, paid_at, undated, created_at, updated_at)
        VALUES (
            v_id, 'refund', p_charge.order_id, p_charge.movement_id, p_charge.merchant, '', 0, p_charge.provider, p_charge.account, v_ref,
            coalesce(p_trade_no, p_number), false, p_amount, p_charge.currency, 'processing', 'external',
            v_at, nullif(v_at IS NULL, false), least(v_at, v_now), v_now)
        ON CONFLICT DO NOTHING
        RETURNING m.* INTO v_row;
        EXIT WHEN FOUND;
    END LOOP;

    FOR v_failed IN
        SELECT * FROM payments.movements AS f
         WHERE f.merchant = p_charge.merchant AND f.order_id = p_charge.order_id AND f.of_id = p_charge.movement_id
           AND (f.kind = 'refund') IS TRUE
           AND f.status = 'failed' AND NOT f.superseded AND f.amount = p_amount
    LOOP
        PERFORM payments.link_lost_retries(p_failed => v_failed, p_prefix => p_prefix);
        SELECT * INTO v_row FROM payments.movements AS m WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
    END LOOP;
    PERFORM payments.promise_return(p_refund => v_row);
    -- This explains the refund that an extra payment had when it was reported. An order's own hold waits for staff.
    UPDATE payments.returns AS r
       SET hold = NULL
     WHERE r.merchant = p_charge.merchant AND r.order_id = p_charge.order_id AND r.charge_id = p_charge.movement_id
       AND r.hold = 'refunded_at_provider' AND NOT EXISTS (
           SELECT 1 FROM payments.orders AS o
            WHERE o.merchant = r.merchant AND o.order_id = r.order_id AND o.paid_charge_id = r.charge_id);
    SELECT * INTO v_row
      FROM payments.movements AS m WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.add_external_refund(payments.movements, text, text, bigint, text, timestamptz) IS
'Internal: stores an external refund of a charge. One that is known only from a total has no trade_no.
p_at: when the provider made it, if it says.';
