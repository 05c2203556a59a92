-- Reports whether the buyer may have got the same money back twice: by a refund through the provider, and by a manual
-- repayment, such as an operator's bank transfer. The provider cannot prevent this, so the caller opens a case. Both
-- are stored as refund rows, so p_refund may be either. Only successful ones are compared.
--
-- If p_refund is a refund through the provider, these repayments count as possible duplicates:
--   - Any repayment of the same amount.
--   - Any repayment recorded after p_refund was first requested, whatever its amount. This rule skips a repayment that
--     the operator recorded as the replacement of a failed or queued refund (retry_of is set), because it is known
--     which refund that money was for.
-- If it is the automatic refund of an extra payment, only the second rule applies. A repayment is always recorded
-- against the order's own payment, even if the operator meant to return the extra one.
--
-- If p_refund is a repayment, refunds of the same amount count as possible duplicates:
--   - Normally their age does not matter. An operator may send a transfer on Monday and record it on Wednesday, so a
--     refund on Tuesday can duplicate it.
--   - If the repayment replaces a failed or queued refund, only refunds created since that refund was first requested
--     count.
--
-- The CASE below also covers a repayment that was reversed and then retried as a refund.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.may_repeat_repayment(p_refund payments.movements)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_requested_at timestamptz;
    v_records      jsonb;
BEGIN
    IF p_refund.status <> 'succeeded' THEN
        RETURN false;
    END IF;
    SELECT min(m.created_at) INTO v_requested_at
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id
       AND coalesce(m.retry_of, m.movement_id) = coalesce(p_refund.retry_of, p_refund.movement_id);
    SELECT jsonb_object_agg(m.movement_id, m.created_at) INTO v_records
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND (m.origin = 'manual' AND m.retry_of IS NULL) IS TRUE;
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id
        AND (m.kind = 'refund' AND m.status = 'succeeded' AND CASE
                 WHEN m.of_id IS DISTINCT FROM p_refund.of_id THEN p_refund.origin = 'automatic'
                     AND m.origin = 'manual' AND m.retry_of IS NULL AND m.created_at >= v_requested_at
                 WHEN p_refund.origin = 'manual' THEN m.origin <> 'manual' AND m.amount = p_refund.amount
                     AND (p_refund.retry_of IS NULL OR m.created_at >= v_requested_at)
                 -- This branch covers the following sequence:
                 --   1. While refund A is in progress, an operator records a manual repayment, which may duplicate A.
                 --   2. The repayment is reversed, so its row counts as a failed refund.
                 --   3. That failed refund is retried through the provider, as refund B.
                 -- B takes the repayment's place, so B may duplicate A too. The first test is for when p_refund is A
                 -- and m is B.
                 WHEN (v_records ->> m.retry_of)::timestamptz BETWEEN v_requested_at AND p_refund.updated_at AND m.retry_of IS DISTINCT FROM p_refund.retry_of
                     -- The second test is for when p_refund is B and m is A.
                     OR (v_records ->> p_refund.retry_of)::timestamptz BETWEEN m.created_at AND m.updated_at AND m.origin <> 'manual' THEN true
                 ELSE m.origin = 'manual' AND (m.amount = p_refund.amount OR m.retry_of IS NULL AND m.created_at >= v_requested_at) END) IS TRUE;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_repeat_repayment(payments.movements) IS
'Internal: whether p_refund and a recorded repayment may have repaid the buyer twice. p_refund may itself be the repayment.';
