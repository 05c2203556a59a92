-- Stores a refund attempt. If the refund already has a failed attempt (p_failed), there are two possibilities:
--   - If p_failed was unsent or refused, and its reference can be used again, p_failed is reopened under that
--     reference. A new reference could refund twice. This is the normal case.
--   - If the reference is used up, a new attempt with a new reference supersedes p_failed. A reference is used up if
--     the provider will not process it again (spent is true), or if the provider accepted the refund and the money
--     came back (failure_kind is 'returned').
--
-- The caller holds the key and has locked the order.
CREATE OR REPLACE FUNCTION payments.add_refund(
    p_order   payments.orders,
    p_charge  payments.movements,
    p_request payments.movements,
    p_failed  payments.movements,
    p_prefix  text,
    p_lease   interval,
    p_adds    bigint,
    p_lost_at timestamptz DEFAULT NULL
)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_retry_of text := coalesce(p_failed.retry_of, p_failed.movement_id);
    v_id       text;
    v_attempt  int := coalesce(p_failed.attempt + 1, 1);
    v_numbers  text[];
    v_number   text;
    v_row      payments.movements;
BEGIN
    IF p_failed.failure_kind IN ('unsent', 'refused') AND NOT p_failed.spent THEN
        v_row := payments.resume_movement(p_attempt => p_failed, p_fence => p_request.fence, p_lease => p_lease, p_request => p_request);
    ELSE
        v_id := coalesce(v_retry_of, payments.derive_refund_id(p_order_id => p_order.order_id, p_request => p_request));
        v_numbers := payments.list_refund_references(p_charge => p_charge, p_refund_id => v_id, p_attempt => v_attempt, p_prefix => p_prefix);
        v_id := CASE WHEN v_retry_of IS NULL THEN v_id ELSE v_numbers[cardinality(v_numbers)] END;
        FOREACH v_number IN ARRAY v_numbers LOOP
            INSERT INTO payments.movements AS m (
                movement_id, kind, retry_of, attempt, order_id, of_id, merchant, idempotency_key, key_hash, fence, token, provider, account, number,
                direct, amount, currency, metadata, reason, status, due_at, request_state, sent_at, created_at, updated_at)
            VALUES (
                v_id, 'refund', v_retry_of, v_attempt, p_order.order_id, p_charge.movement_id, p_order.merchant, p_request.idempotency_key,
                md5(p_request.idempotency_key), p_request.fence, p_request.token, p_charge.provider, p_charge.account, v_number, true,
                p_request.amount, p_order.currency, coalesce(p_request.metadata, p_failed.metadata), p_request.reason, 'processing', v_now + p_lease,
                'in_flight', v_now, v_now, v_now)
            ON CONFLICT DO NOTHING
            RETURNING m.* INTO v_row;
            EXIT WHEN FOUND;
        END LOOP;
        IF v_row.movement_id IS NULL THEN
            RETURN payments.reject_request(p_request => p_request, p_outcome => 'refund_mismatch', p_attempt => NULL);
        END IF;
        UPDATE payments.movements AS m SET superseded = true WHERE m.merchant = p_order.merchant AND m.movement_id = p_failed.movement_id;
    END IF;
    PERFORM payments.write_journal(p_attempt => v_row, p_event => 'refund_started');
    PERFORM payments.promise_return(p_refund => v_row, p_adds => p_adds) WHERE p_adds IS NOT NULL;
    PERFORM payments.settle_payments(p_merchant => p_order.merchant, p_order_id => p_order.order_id);

    IF p_lost_at IS NOT NULL THEN
        UPDATE payments.movements AS m SET earlier_sent_at = greatest(m.earlier_sent_at, p_lost_at)
         WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id
        RETURNING m.* INTO v_row;
    END IF;
    RETURN payments.build_result(p_outcome => 'claimed', p_fence => p_request.fence, p_attempt => v_row);
END;
$function$;

COMMENT ON FUNCTION payments.add_refund(payments.orders, payments.movements, payments.movements, payments.movements, text, interval, bigint, timestamptz) IS
'Internal: stores or reopens the attempt for p_request. p_failed: the latest attempt of the same refund, if there is one.
p_adds: as in promise_return, or null if the refund has its promise.
p_lost_at: a lost request with the same reference may be in flight since then, so a refusal of this one proves nothing.';
