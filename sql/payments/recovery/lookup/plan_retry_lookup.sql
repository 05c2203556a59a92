-- Returns the references that retries of a refund would have used, in case their records were lost. If the provider
-- cannot list a payment's refunds, the caller queries it for these references instead.
CREATE OR REPLACE FUNCTION payments.plan_retry_lookup(p_merchant text, p_order_id text, p_refund_id text, p_prefix text)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_refund payments.movements;
BEGIN
    SELECT p_merchant, p_order_id, p_refund_id, coalesce(max(m.attempt), 1)
      INTO v_refund.merchant, v_refund.order_id, v_refund.movement_id, v_refund.attempt
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND (m.kind = 'refund') IS TRUE
       AND coalesce(m.retry_of, m.movement_id) = p_refund_id;
    RETURN payments.list_retry_references(p_refund => v_refund, p_prefix => p_prefix);
END;
$function$;

COMMENT ON FUNCTION payments.plan_retry_lookup(text, text, text, text) IS
'The references of each attempt after the refund''s last stored one, or after its first if none is stored: an array of arrays.';
