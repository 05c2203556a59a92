-- Refuses an order for an operator, as the API does (refuse_order), and journals who did so and why.
--
-- Locks: as refuse_order.
CREATE OR REPLACE FUNCTION payments.operator_refuse_order(
    p_merchant text,
    p_order_id text,
    p_actor    text,
    p_reason   text,
    p_seen     text DEFAULT NULL
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_order   payments.orders;
    v_outcome text;
BEGIN
    PERFORM payments.require_operator(p_actor => p_actor, p_reason => p_reason);
    PERFORM payments.require_local(p_merchant => p_merchant);
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    IF FOUND AND v_order.refused_at IS NULL THEN
        IF p_seen <> payments.derive_order_version(p_order => v_order) THEN
            RETURN 'changed';
        END IF;
        INSERT INTO payments.journal (merchant, order_id, event, detail, at)
        VALUES (p_merchant, p_order_id, 'operator_refuse_order',
                jsonb_build_object('actor', btrim(p_actor), 'reason', btrim(p_reason)), clock_timestamp());
    END IF;
    v_outcome := payments.refuse_order(p_merchant => p_merchant, p_order_id => p_order_id);
    RETURN CASE WHEN v_order.refused_at IS NULL THEN v_outcome ELSE 'exists' END;
END;
$function$;

COMMENT ON FUNCTION payments.operator_refuse_order(text, text, text, text, text) IS
'For operators: refuses an order, journalled as operator_refuse_order. Returns refused; exists, if it was refused
before; changed, if its version is not p_seen; or order_unknown. Raises IK014 for arguments out of range.';
