-- finish_attempt with a response, as servers of schema version 7 call it.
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
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN payments.finish_attempt(
        p_merchant => p_scope, p_key => p_key, p_fence => p_fence, p_order_id => p_order_id, p_movement_id => p_movement_id,
        p_status => coalesce(p_status, ''), p_response_status => p_response_status, p_response_headers => p_response_headers,
        p_response_body => p_response_body, p_auto_refund => p_give_back,
        p_evidence => jsonb_strip_nulls(jsonb_build_object(
            'result', replace(p_status, 'failed', 'declined'), 'conclusive', true, 'next_action', p_next_action,
            'payable_until', p_payable_until, 'code', p_code, 'message', p_message,
            CASE WHEN EXISTS (SELECT 1 FROM payments.movements AS m WHERE m.merchant = p_scope AND m.movement_id = p_movement_id AND m.kind = 'refund')
                 THEN 'refund_trade_no' ELSE 'trade_no' END, p_trade_no)));
END;
$function$;

COMMENT ON FUNCTION payments.finish(text, text, bigint, text, text, text, text, jsonb, timestamptz, text, text, int, jsonb, bytea, boolean) IS
'Of schema version 7, for its servers during an upgrade.';
