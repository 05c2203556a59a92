-- Returns the client's refund ID, or derives one if the request has none. The derived ID depends on how many refund
-- attempts the idempotency key already has on this order. So a key that is reused after its TTL gets a new ID.
CREATE OR REPLACE FUNCTION payments.derive_refund_id(p_order_id text, p_request payments.movements)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_earlier bigint;
BEGIN
    IF p_request.movement_id IS NOT NULL THEN
        RETURN p_request.movement_id;
    END IF;
    SELECT count(*) INTO v_earlier
      FROM payments.movements AS m
     WHERE m.merchant = p_request.merchant AND m.order_id = p_order_id AND (m.kind = 'refund') IS TRUE
       AND m.key_hash = md5(p_request.idempotency_key);
    RETURN 'rf_' || payments.derive_digits(
        p_parts => ARRAY[p_request.merchant, p_order_id, p_request.idempotency_key, p_request.amount::text, v_earlier::text]);
END;
$function$;

COMMENT ON FUNCTION payments.derive_refund_id(text, payments.movements) IS
'Internal: the client''s refund ID, or one that a repeat of the request derives again.';
