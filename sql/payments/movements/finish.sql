-- Ends a charge or a refund in one round trip: records the provider's verdict and
-- stores the response under the key.
--
-- Locks: the key, the order, the movement, stock. A stale fence changes nothing. A
-- charge that waits for its buyer is one row, which the key alone holds.
CREATE OR REPLACE FUNCTION payments.finish(
    p_scope            text,
    p_key              text,
    p_fence            bigint,
    p_order_id         text,
    p_movement_id      text,
    p_status           text,
    p_trade_no         text,
    p_next_action      jsonb,
    p_payable_until    timestamptz,
    p_code             text,
    p_message          text,
    p_response_status  int,
    p_response_headers jsonb,
    p_response_body    bytea,
    p_give_back        boolean DEFAULT false
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    c_utc    CONSTANT interval := interval '0'; -- see guard.complete
    v_now    timestamptz;
    v_done   guard.result;
    v_answer payments.answer;
    v_row    payments.movements;
    v_charge payments.movements;
BEGIN
    IF (p_status IN ('pending', 'succeeded', 'failed') AND p_response_status BETWEEN 100 AND 599) IS NOT TRUE
        OR jsonb_typeof(p_response_headers) <> 'object'
    THEN
        RAISE EXCEPTION 'p_status must be pending, succeeded or failed, p_response_status 100 to 599, p_response_headers an object'
            USING ERRCODE = 'IK101';
    END IF;
    -- As in guard.complete, which a test compares the row with, and which knows why there is none.
    v_now := clock_timestamp();
    UPDATE guard.idempotency_keys AS k
       SET response_status = p_response_status, response_headers = coalesce(p_response_headers, '{}'),
           response_body = coalesce(p_response_body, ''), completed_at = v_now,
           expires_at = (k.expires_at AT TIME ZONE c_utc + (v_now - k.locked_at)) AT TIME ZONE c_utc
     WHERE k.scope = p_scope AND k.key = p_key AND k.fence = p_fence AND k.completed_at IS NULL;
    IF NOT FOUND THEN
        v_done := guard.complete(p_scope => p_scope, p_key => p_key, p_fence => p_fence, p_status => p_response_status,
                                 p_headers => p_response_headers, p_body => p_response_body);
        IF v_done.outcome <> 'completed' THEN
            RETURN ROW((v_done).*, NULL, NULL, NULL, NULL, NULL, NULL)::payments.answer;
        END IF;
    END IF;

    v_answer.outcome := 'completed';
    v_answer.recovered := false;
    IF p_status = 'succeeded' THEN
        UPDATE payments.orders AS o
           SET status = 'paid', paid_charge_id = p_movement_id, open_charge_id = NULL, updated_at = v_now
         WHERE o.order_id = p_order_id AND o.open_charge_id = p_movement_id AND o.plain;
        IF FOUND THEN
            UPDATE payments.movements AS m
               SET status = 'succeeded', trade_no = p_trade_no, next_action = coalesce(p_next_action, '{}'), due_at = NULL,
                   sent_at = '-infinity', failure_code = NULL, failure_message = NULL, updated_at = v_now
             WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
            INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
            VALUES ((SELECT x.merchant FROM payments.orders AS x WHERE x.order_id = p_order_id), p_order_id, p_movement_id, 'charge_succeeded', jsonb_build_object('trade_no', p_trade_no), v_now);
            INSERT INTO payments.outbox (merchant, order_id, kind, created_at, due_at)
            VALUES ((SELECT x.merchant FROM payments.orders AS x WHERE x.order_id = p_order_id), p_order_id, 'order_confirmation', v_now, v_now);
            RETURN v_answer;
        END IF;
    ELSIF p_status = 'pending' THEN
        -- due_at is the end of the lease, which is soon enough to ask.
        UPDATE payments.movements AS m
           SET status = 'pending', trade_no = p_trade_no, next_action = coalesce(p_next_action, '{}'), payable_until = coalesce(p_payable_until, m.payable_until),
               sent_at = '-infinity', failure_code = NULL, failure_message = NULL, updated_at = v_now
         WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id AND m.kind = 'charge' AND m.status = 'processing'
           AND m.fence = p_fence;
        IF FOUND THEN
            RETURN v_answer;
        END IF;
    END IF;

    PERFORM FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE;
    v_row := payments.advance(
        p_order_id => p_order_id, p_movement_id => p_movement_id, p_status => p_status, p_trade_no => p_trade_no,
        p_next_action => p_next_action, p_code => p_code, p_message => p_message, p_payable_until => p_payable_until,
        p_give_back => p_give_back);
    IF v_row.status <> p_status THEN
        -- A notification knew better and came first: this is not the response to store.
        UPDATE guard.idempotency_keys AS k
           SET response_status = NULL, response_headers = NULL, response_body = NULL, completed_at = NULL
         WHERE k.scope = p_scope AND k.key = p_key AND k.fence = p_fence;
        SELECT * INTO v_charge FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = v_row.of_id;
        RETURN ROW('superseded', p_fence, false, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, v_row, v_charge)::payments.answer;
    END IF;
    -- An answered refund is no longer its key's: once the response has expired, the same
    -- key asks for another one.
    IF v_row.kind = 'refund' OR v_row.status <> 'pending' AND v_row.due_at IS NOT NULL THEN
        UPDATE payments.movements AS m
           SET due_at = CASE WHEN m.status = 'pending' THEN m.due_at END, fence = CASE WHEN m.kind = 'refund' THEN 0 ELSE m.fence END
         WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
    END IF;
    RETURN v_answer;
END;
$function$;

COMMENT ON FUNCTION payments.finish(text, text, bigint, text, text, text, text, jsonb, timestamptz, text, text, int, jsonb, bytea, boolean) IS
'Records how a charge or refund ended and completes its key. One row, which after completed does not repeat the response; outcomes
beside those of guard.complete:
  superseded  a notification has decided it meanwhile, see movement: call finish again with that status and its response.
p_status: pending, succeeded or failed. p_give_back: a payment that its order cannot take goes back by itself; else it opens a case.';
