-- Adopts a charge: restores its lost row from a provider's report. If the order was lost too, it is restored as well.
-- The caller then applies the report to the restored charge.
--
-- The report must carry our charge ID (mark), and must be one of these:
--   - any report that the charge is paid;
--   - the result of a status query that shows a debit in progress.
--
-- Locks: the order.
CREATE OR REPLACE FUNCTION payments.adopt_charge(p_evidence payments.evidence)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now        timestamptz := clock_timestamp();
    v_created_at timestamptz := least(payments.charge_time(p_charge_id => p_evidence.mark), v_now);
    v_merchant   text := payments.find_charge_owner(p_charge_id => p_evidence.mark, p_prefix => p_evidence.prefix, p_order_id => p_evidence.order_id);
    v_order      payments.orders;
    v_charge     payments.movements;
BEGIN
    IF (v_merchant <> '' AND p_evidence.account IN ('', v_merchant) AND p_evidence.number <> ''
        AND (p_evidence.result = 'succeeded' OR p_evidence.source = 'query' AND p_evidence.debiting)) IS NOT TRUE
    THEN
        RETURN NULL;
    END IF;
    -- Recreate the order if it was lost. Skip this if the report has amounts in two currencies, because it does not
    -- say which currency was the order's.
    IF p_evidence.amount > 0 AND p_evidence.other_amount IS NULL THEN
        INSERT INTO payments.orders (
            order_id, merchant, listed, adopted, amount, currency, status, lane, created_at, updated_at)
        VALUES (p_evidence.order_id, v_merchant, p_evidence.account <> '', true, p_evidence.amount, p_evidence.currency,
                'pending', 'pending', v_created_at, v_now)
        ON CONFLICT DO NOTHING;
    END IF;
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.merchant = v_merchant AND o.order_id = p_evidence.order_id FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    UPDATE payments.orders AS o SET fast_path = false WHERE o.merchant = v_merchant AND o.order_id = v_order.order_id;
    -- The charge's idempotency key was lost too, so store the placeholder '(adopted)'. Some digits of the charge ID
    -- are derived from the real key, so charge_known_order can still recognize a retry with that key.
    INSERT INTO payments.movements AS m (
        movement_id, order_id, merchant, idempotency_key, fence, provider, account, number, direct, amount, currency, status, due_at,
        origin, created_at, updated_at)
    VALUES (
        p_evidence.mark, v_order.order_id, v_merchant, '(adopted)', 0, p_evidence.provider, p_evidence.account, p_evidence.number, false,
        v_order.amount, v_order.currency, 'pending', v_now, 'adopted', v_created_at, v_now)
    ON CONFLICT DO NOTHING
    RETURNING m.* INTO v_charge;
    IF NOT FOUND THEN
        RETURN payments.find_charge(p_evidence => p_evidence);
    END IF;
    UPDATE payments.orders AS o SET lane = o.lane || ' ' || v_charge.provider
     WHERE o.merchant = v_merchant AND o.order_id = v_order.order_id
       AND v_charge.provider <> ALL (string_to_array(o.lane, ' '));
    PERFORM payments.write_journal(p_attempt => v_charge, p_event => 'charge_adopted', p_detail => payments.describe_evidence(p_evidence => p_evidence));
    -- This charge was lost, and any failover since the charge began could be the cause. An operator may have declared
    -- that such a failover lost nothing (the verdict 'harmless'). Change those verdicts to 'adopted'.
    UPDATE payments.recoveries AS r SET verdict = 'adopted' WHERE r.detected_at > v_created_at AND r.verdict = 'harmless';
    -- If this call restored the order too, other attempts of the order may also be lost. needs_lookup queues the order
    -- to be looked up at the providers.
    PERFORM payments.needs_lookup(p_merchant => v_merchant, p_order_id => v_order.order_id) WHERE v_order.adopted AND v_order.updated_at = v_now;
    RETURN v_charge;
END;
$function$;

COMMENT ON FUNCTION payments.adopt_charge(payments.evidence) IS
'Internal: the charge that the evidence names, restored if it is ours; otherwise null.';
