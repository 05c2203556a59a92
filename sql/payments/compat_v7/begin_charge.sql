-- start_charge as servers of schema version 7 call it.
CREATE OR REPLACE FUNCTION payments.begin_charge(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_merchant     text,
    p_order_id     text,
    p_charge_id    text,
    p_provider     text,
    p_method       text,
    p_terms        text,
    p_amount       bigint,
    p_currency     text,
    p_number       text,
    p_spare        text,
    p_lease        interval DEFAULT '60 seconds',
    p_ttl          interval DEFAULT '24 hours',
    p_checkout     interval DEFAULT NULL,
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
    RETURN payments.hand_to_released_server(p_result => payments.start_charge(
        p_merchant => p_merchant, p_key => p_key, p_request_path => p_request_path, p_request_hash => p_request_hash, p_order_id => p_order_id,
        p_charge_id => p_charge_id, p_provider => p_provider, p_method => p_method, p_terms => p_terms, p_amount => p_amount,
        p_currency => p_currency, p_number => p_number, p_stem => left(p_spare, -6), p_direct => NULL, p_lease => p_lease, p_ttl => p_ttl,
        p_checkout => p_checkout, p_again => p_again));
END;
$function$;

COMMENT ON FUNCTION payments.begin_charge(text, text, text, bytea, text, text, text, text, text, text, bigint, text, text, text, interval, interval, interval, boolean, interval) IS
'Of schema version 7, for its servers during an upgrade.';
