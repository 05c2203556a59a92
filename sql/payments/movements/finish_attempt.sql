-- Finishes a request's work on a charge or refund in one round trip. It applies the provider's report, and then
-- completes, releases or abandons the key, as the attempt's new state requires. With an outdated fencing token, it
-- changes nothing.
--
-- Locks: the key, the order, the attempt and the order's stock rows, in that order.
CREATE OR REPLACE FUNCTION payments.finish_attempt(
    p_merchant         text,
    p_key              text,
    p_fence            bigint,
    p_order_id         text,
    p_movement_id      text,
    p_evidence         jsonb,
    p_status           text DEFAULT NULL,
    p_response_status  int DEFAULT NULL,
    p_response_headers jsonb DEFAULT NULL,
    p_response_body    bytea DEFAULT NULL,
    p_auto_refund      boolean DEFAULT false
)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_trade_no text := p_evidence ->> 'trade_no';
    v_until    timestamptz;
    v_done     guard.result;
    v_result   payments.movement_result;
    v_row      payments.movements;
BEGIN
    IF p_status IS NULL THEN
        IF NOT guard.hold(p_scope => p_merchant, p_key => p_key, p_fence => p_fence) THEN
            v_result := payments.build_result(p_outcome => 'conflict', p_attempt => NULL);
            v_result.retry_after_ms := 1000;
            RETURN v_result;
        END IF;
    ELSIF (p_status IN ('pending', 'succeeded', 'failed') AND p_response_status BETWEEN 100 AND 599) IS NOT TRUE
        OR jsonb_typeof(p_response_headers) <> 'object'
    THEN
        RAISE EXCEPTION 'p_status must be pending, succeeded or failed, p_response_status 100 to 599, p_response_headers an object'
            USING ERRCODE = 'IK101';
    ELSE
        -- This makes the same update as guard.complete, without the cost of the call. A test checks that both store the
        -- same row. If no row matches, guard.complete is called to find the reason.
        UPDATE guard.idempotency_keys AS k
           SET response_status = p_response_status, response_headers = coalesce(p_response_headers, '{}'),
               response_body = coalesce(p_response_body, ''), completed_at = v_now,
               expires_at = (k.expires_at AT TIME ZONE interval '0' + (v_now - k.locked_at)) AT TIME ZONE interval '0'
         WHERE k.scope = p_merchant AND k.key = p_key AND k.fence = p_fence AND k.completed_at IS NULL;
        IF NOT FOUND THEN
            v_done := guard.complete(p_scope => p_merchant, p_key => p_key, p_fence => p_fence, p_status => p_response_status,
                                     p_headers => p_response_headers, p_body => p_response_body);
            IF v_done.outcome <> 'completed' THEN
                RETURN payments.wrap_guard_result(p_result => v_done);
            END IF;
        END IF;
    END IF;

    -- This fast path stores the two usual results of an order's first charge: succeeded and pending. A test checks that
    -- it agrees with apply_evidence.
    IF p_status = 'succeeded' AND p_evidence ->> 'mark' = p_movement_id
        AND NOT p_evidence ?| '{refunded,dispute_event}'
    THEN
        UPDATE payments.orders AS o
           SET status = 'paid', paid_charge_id = p_movement_id, open_charge_id = NULL, updated_at = v_now
         WHERE o.merchant = p_merchant AND o.order_id = p_order_id AND o.open_charge_id = p_movement_id AND o.fast_path
           AND o.amount = (p_evidence -> 'amount')::bigint AND o.currency = p_evidence ->> 'currency';
        IF FOUND THEN
            -- Naming saved_method makes PostgreSQL compile the condition of the trigger late_data_is_erased, which
            -- costs about as much as the update itself. Most charges save no method.
            IF p_evidence ? 'saved_method' THEN
                UPDATE payments.movements AS m
                   SET status = 'succeeded', trade_no = v_trade_no, due_at = NULL, request_state = 'settled',
                       debiting = false, failure_code = NULL, failure_message = NULL, updated_at = v_now,
                       saved_method = p_evidence ->> 'saved_method'
                 WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
            ELSE
                UPDATE payments.movements AS m
                   SET status = 'succeeded', trade_no = v_trade_no, due_at = NULL, request_state = 'settled',
                       debiting = false, failure_code = NULL, failure_message = NULL, updated_at = v_now
                 WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
            END IF;
            INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
            VALUES (p_merchant, p_order_id, p_movement_id, 'charge_succeeded', jsonb_build_object('trade_no', v_trade_no), v_now);
            INSERT INTO payments.outbox (merchant, order_id, kind, created_at, due_at)
            VALUES (p_merchant, p_order_id, 'order_confirmation', v_now, v_now);
            IF p_evidence ? 'other_ids' THEN
                PERFORM payments.add_provider_ids(p_merchant => p_merchant, p_charge_id => p_movement_id,
                                                  p_ids => ARRAY(SELECT jsonb_array_elements_text(p_evidence -> 'other_ids')));
            END IF;
            RETURN ROW('completed', NULL, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)::payments.movement_result;
        END IF;
    ELSIF p_status = 'pending' AND coalesce(p_evidence ->> 'mark', p_movement_id) = p_movement_id AND NOT p_evidence ?| '{debiting,submitted,other_ids}' THEN
        -- Leave due_at as start_charge set it. The column is indexed, so changing it would make this update slower.
        v_until := (p_evidence ->> 'payable_until')::timestamptz;
        UPDATE payments.movements AS m
           SET status = 'pending', trade_no = v_trade_no, next_action = coalesce(p_evidence -> 'next_action', '{}'),
               payable_until = least(v_until, m.payable_until), request_state = 'settled', updated_at = v_now
         WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id AND m.status = 'processing' AND m.fence = p_fence
           AND m.token IS NULL AND NOT m.direct;
        IF FOUND THEN
            RETURN ROW('completed', NULL, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)::payments.movement_result;
        END IF;
    END IF;

    v_result := payments.record_evidence(p_merchant => p_merchant, p_order_id => p_order_id, p_movement_id => p_movement_id,
                                         p_evidence => p_evidence, p_fence => p_fence, p_auto_refund => p_auto_refund);
    v_row := v_result.movement;
    IF v_row.status = p_status AND v_row.failure_kind IS DISTINCT FROM 'unsent' THEN
        -- The response is now stored. For a refund, the fencing token 0 records that.
        IF v_row.fence = p_fence THEN
            v_row.due_at := payments.schedule_query(p_attempt => v_row);
            UPDATE payments.movements AS m
               SET due_at = v_row.due_at, fence = CASE WHEN m.kind = 'refund' THEN 0 ELSE m.fence END
             WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id;
        END IF;
        v_result.outcome := 'completed';
        RETURN v_result;
    END IF;

    IF p_status IS NOT NULL THEN
        UPDATE guard.idempotency_keys AS k
           SET response_status = NULL, response_headers = NULL, response_body = NULL, completed_at = NULL
         WHERE k.scope = p_merchant AND k.key = p_key AND k.fence = p_fence;
    END IF;
    v_result.retry_after_ms := 1000;
    IF v_row.failure_kind = 'unsent' THEN
        PERFORM guard.release(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
        v_result.outcome := 'released';
    ELSIF v_row.status IN ('processing', 'in_doubt') THEN
        PERFORM guard.abandon(p_scope => p_merchant, p_key => p_key, p_fence => p_fence);
        v_result.outcome := 'left_in_doubt';
    ELSE
        -- The attempt has a result, but the caller passed no response, or its response describes a different result.
        -- The caller must call again with the right response. Schedule a visit by the reconciler, which stores the
        -- response if the caller dies first.
        UPDATE payments.movements AS m
           SET due_at = v_now + interval '5 seconds'
         WHERE m.merchant = p_merchant AND m.movement_id = p_movement_id AND m.fence = p_fence AND m.due_at IS NULL;
        v_result.outcome := 'superseded';
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.finish_attempt(text, text, bigint, text, text, jsonb, text, int, jsonb, bytea, boolean) IS
'Applies p_evidence (fields of payments.evidence; null: none) and ends the claim. The response is stored if the attempt then has
p_status; without a response, p_status is null. Outcomes beside those of guard.complete, which here does not repeat the response:
  released       it is proven that no money moved; the key is free.
  left_in_doubt  money may have moved or may still move; the key''s next request resumes the attempt.
  superseded     the attempt has another result, see movement: call again with that status and its response.
p_auto_refund: refund a payment that its order cannot take, instead of opening a case.';
