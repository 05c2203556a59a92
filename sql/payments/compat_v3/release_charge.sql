-- release_charge as servers of schema version 3 call it, during an upgrade.
CREATE OR REPLACE FUNCTION payments.release_charge(
    p_merchant        text,
    p_key             text,
    p_fence           bigint,
    p_charge_id       text,
    p_failure_code    text,
    p_failure_message text
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN payments.leave(
        p_scope => p_merchant, p_key => p_key, p_fence => p_fence,
        p_order_id => (SELECT m.order_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_charge_id),
        p_movement_id => p_charge_id, p_how => 'unsent', p_code => p_failure_code, p_message => p_failure_message);
END;
$function$;

COMMENT ON FUNCTION payments.release_charge(text, text, bigint, text, text, text) IS
'Of schema version 3, for its servers during an upgrade.';
