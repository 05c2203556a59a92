-- record_charge_inquiry as servers of schema version 3 call it, during an upgrade.
CREATE OR REPLACE FUNCTION payments.record_charge_inquiry(
    p_merchant        text,
    p_charge_id       text,
    p_status          text,
    p_trade_no        text,
    p_failure_code    text,
    p_failure_message text
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN payments.record(
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.movement_id = p_charge_id), p_movement_id => p_charge_id,
        p_status => p_status, p_trade_no => p_trade_no, p_code => p_failure_code, p_message => p_failure_message);
END;
$function$;

COMMENT ON FUNCTION payments.record_charge_inquiry(text, text, text, text, text, text) IS 'Of schema version 3, for its servers during an upgrade.';
