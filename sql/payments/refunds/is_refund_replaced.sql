-- Reports whether the buyer has received the money of a failed refund in another way, so that retrying the refund would
-- repay the buyer twice.
--
-- A manual repayment is money that an operator returned outside the provider, for example by bank transfer. The
-- function returns true in two situations:
--   - Manual repayments were recorded after the refund was first requested, and together they equal its amount.
--   - The failed refund is itself a manual repayment, which was reversed. The payment also has a refund of the same
--     amount through the provider, and that refund has not failed.
--
-- The first situation ignores a repayment that was stored as the next attempt of a refund (retry_of). That repayment
-- makes its own refund succeed, which already prevents a retry.
CREATE OR REPLACE FUNCTION payments.is_refund_replaced(p_merchant text, p_order_id text, p_refund_id text)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_first payments.movements;
BEGIN
    SELECT * INTO v_first
      FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.movement_id = p_refund_id AND m.kind = 'refund';
    RETURN (SELECT CASE WHEN v_first.origin = 'manual' THEN bool_or(m.amount = v_first.amount AND m.origin <> 'manual')
                        ELSE sum(m.amount) FILTER (WHERE m.origin = 'manual' AND m.retry_of IS NULL AND m.created_at >= v_first.created_at)
                             = v_first.amount END IS TRUE
              FROM payments.movements AS m
             WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.of_id = v_first.of_id
               AND (m.kind = 'refund' AND m.status <> 'failed' AND coalesce(m.retry_of, m.movement_id) <> p_refund_id) IS TRUE);
END;
$function$;

COMMENT ON FUNCTION payments.is_refund_replaced(text, text, text) IS
'Internal: whether a retry of this failed refund must get refund_exists. A buyer who is owed both needs a refund with another ID.';
