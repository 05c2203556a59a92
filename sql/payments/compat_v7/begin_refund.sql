-- start_refund as servers of schema version 7 call it.
CREATE OR REPLACE FUNCTION payments.begin_refund(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_merchant     text,
    p_order_id     text,
    p_refund_id    text,
    p_new_id       text,
    p_amount       bigint,
    p_lease        interval DEFAULT '60 seconds',
    p_ttl          interval DEFAULT '24 hours',
    p_again        boolean DEFAULT false,
    p_quiet        interval DEFAULT '60 seconds'
)
RETURNS payments.movement_result
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN payments.hand_to_released_server(p_result => payments.start_refund(
        p_merchant => p_merchant, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash, p_order_id => p_order_id,
        p_refund_id => p_refund_id, p_token => p_new_id, p_amount => p_amount, p_lease => p_lease, p_ttl => p_ttl, p_again => p_again));
END;
$function$;

COMMENT ON FUNCTION payments.begin_refund(text, text, text, bytea, text, text, text, text, bigint, interval, interval, boolean, interval) IS
'Of schema version 7, for its servers during an upgrade.';
