-- The workload of instructions.sh. It charges p_count new orders. Each charge takes two SQL calls: one starts it, and
-- one stores the provider's result. Like payonce serve, the procedure commits after each call.
CREATE PROCEDURE charge_orders(p_count int, p_status text, p_subject text DEFAULT '') LANGUAGE plpgsql AS $$
DECLARE
    c_current CONSTANT boolean := to_regproc('payments.start_charge') IS NOT NULL;
    c_hash    CONSTANT bytea := sha256('');
    c_body    CONSTANT bytea := repeat('x', 300);
    c_headers CONSTANT jsonb := '{"Content-Type": "application/json", "Location": "/v1/charges/ch_0"}';
    v_id      text;
    v_fence   bigint;
    v_outcome text;
    v_report  text;
    v_next    text := CASE WHEN p_status = 'pending' THEN '{"code_url": "https://qr.example/0123456789"}' ELSE '{}' END;
BEGIN
    FOR i IN 1..p_count LOOP
        v_id := md5(random()::text);
        v_report := CASE WHEN p_status = 'pending'
            THEN '{"result":"pending","payable_until":"2099-01-01T00:00:00Z","next_action":' || v_next || '}'
            ELSE '{"result":"succeeded","amount":1000,"currency":"CNY","trade_no":"' || v_id || '","mark":"' || v_id || '"}' END;
        IF c_current THEN
            IF p_subject = '' THEN -- schemas before 17 have no p_subject
                v_fence := (payments.start_charge('m', v_id, 'POST /v1/charges', c_hash, v_id, v_id, 'alipay', 1000, 'CNY', v_id, v_id,
                                                  p_status = 'succeeded', p_checkout => '1 day')).fence;
            ELSE
                v_fence := (payments.start_charge('m', v_id, 'POST /v1/charges', c_hash, v_id, v_id, 'alipay', 1000, 'CNY', v_id, v_id,
                                                  p_status = 'succeeded', p_checkout => '1 day', p_subject => p_subject,
                                                  p_bank_debits => 'stripe')).fence;
            END IF;
            COMMIT;
            v_outcome := (payments.finish_attempt('m', v_id, v_fence, v_id, v_id, v_report::jsonb, p_status, 201, c_headers, c_body)).outcome;
        ELSE
            v_fence := (payments.begin_charge('m', v_id, 'POST /v1/charges', c_hash, 'm', v_id, v_id, 'alipay', '', '', 1000, 'CNY',
                                              v_id, v_id, p_checkout => '1 day')).fence;
            COMMIT;
            v_outcome := (payments.finish('m', v_id, v_fence, v_id, v_id, p_status, CASE WHEN p_status = 'succeeded' THEN v_id END,
                                          v_next::jsonb, '2099-01-01', NULL, NULL, 201, c_headers, c_body)).outcome;
        END IF;
        ASSERT v_outcome = 'completed';
        COMMIT;
    END LOOP;
    IF p_subject <> '' THEN
        ASSERT (SELECT m.subject FROM payments.movements AS m WHERE m.movement_id = v_id) = p_subject;
    END IF;
END;
$$;
