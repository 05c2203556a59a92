-- begin_refund as servers of schema version 3 call it, during an upgrade. They know
-- a charge by its order and attempt, and a refund by its id alone: what has another
-- number is left to the new servers.
CREATE OR REPLACE FUNCTION payments.begin_refund(
    p_merchant     text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_order_id     text,
    p_refund_id    text,
    p_new_id       text,
    p_amount       bigint,
    p_lease        interval DEFAULT '60 seconds',
    p_ttl          interval DEFAULT '24 hours',
    p_again        boolean DEFAULT false,
    p_quiet        interval DEFAULT '60 seconds'
)
RETURNS payments.refund_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_answer payments.movement_result;
    v_refund payments.movements;
    v_charge payments.movements;
    v_result payments.refund_result;
BEGIN
    v_answer := payments.begin_refund(
        p_scope => p_merchant, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash,
        p_merchant => p_merchant, p_order_id => p_order_id, p_refund_id => p_refund_id, p_new_id => p_new_id, p_amount => p_amount,
        p_lease => p_lease, p_ttl => p_ttl, p_again => p_again, p_quiet => p_quiet);
    v_refund := v_answer.movement;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.order_id = v_refund.order_id AND m.movement_id = v_refund.of_id;
    IF v_answer.outcome = 'charge_disputed' OR v_answer.outcome = 'claimed' AND (
        v_refund.number <> v_refund.movement_id
        OR v_charge.number <> v_charge.order_id || CASE v_charge.provider WHEN 'stripe' THEN '/' || v_charge.attempt ELSE '' END)
    THEN
        RAISE EXCEPTION 'payonce was upgraded; a new server can do this' USING ERRCODE = '57P03';
    END IF;
    v_result := ROW(v_answer.outcome, v_answer.fence, v_answer.recovered, v_answer.response_status, v_answer.response_headers,
                    v_answer.response_body, v_answer.retry_after_ms, v_answer.quiet, NULL)::payments.refund_result;
    IF v_refund.movement_id IS NOT NULL THEN
        v_result.refund := ROW(
            v_refund.movement_id, v_refund.order_id, v_refund.of_id, v_refund.provider, v_refund.amount, v_refund.currency,
            v_refund.status, v_refund.trade_no, v_refund.failure_code, v_refund.failure_message, v_refund.created_at,
            v_refund.updated_at, v_charge.trade_no, v_charge.attempt, v_charge.amount)::payments.refund_view;
    END IF;
    RETURN v_result;
END;
$function$;

COMMENT ON FUNCTION payments.begin_refund(text, text, text, bytea, text, text, text, bigint, interval, interval, boolean, interval) IS 'Of schema version 3, for its servers during an upgrade.';
