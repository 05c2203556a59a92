-- Reports whether the buyer has received the money of a failed refund in another way, so that retrying the refund would
-- repay the buyer twice.
--
-- A manual repayment is money that an operator returned outside the provider, for example by bank transfer. It is
-- stored as a refund with the origin 'manual'. The result depends on how the failed refund (p_refund_id) was made:
--   - If it went through the provider, the result is true if the manual repayments recorded since it was first
--     requested add up to its amount. The sum leaves out any repayment stored as the next attempt of a refund
--     (retry_of is set). A refund with such an attempt counts as succeeded, so it cannot be retried anyway.
--   - If it was a manual repayment that was later reversed, the result is true if the payment also has a refund of the
--     same amount through the provider, and that other refund has not failed.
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
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id
       AND m.movement_id = p_refund_id AND (m.kind = 'refund') IS TRUE;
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
