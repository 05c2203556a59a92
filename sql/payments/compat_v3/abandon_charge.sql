-- abandon_charge as servers of schema version 3 call it, during an upgrade.
CREATE OR REPLACE FUNCTION payments.abandon_charge(
    p_merchant  text,
    p_key       text,
    p_fence     bigint,
    p_charge_id text,
    p_code      text,
    p_message   text,
    p_answered  boolean DEFAULT false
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
        p_movement_id => p_charge_id, p_how => 'in_doubt', p_code => p_code, p_message => p_message, p_answered => p_answered);
END;
$function$;

COMMENT ON FUNCTION payments.abandon_charge(text, text, bigint, text, text, text, boolean) IS
'Of schema version 3, for its servers during an upgrade.';
