-- Decides whether a new refund must wait because another refund of the same payment has no result yet. It usually must
-- wait, because the new request may be the same refund under another key.
--
-- The exception is an earlier refund that is in doubt and whose reference cannot be sent again (spent). For example,
-- Stripe may have stored a 500 for the reference, which it would replay. No retry can resolve such a refund, and it
-- may stay in doubt for a day. To avoid blocking all refunds for that long, only a new refund of the same amount must
-- wait. The earlier refund's amount stays reserved (sum_repayments).
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.awaits_other_refund(p_charge payments.movements, p_amount bigint)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
        AND (m.kind = 'refund' AND m.status IN ('processing', 'in_doubt') AND (NOT m.spent OR m.amount = p_amount)) IS TRUE;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.awaits_other_refund(payments.movements, bigint) IS
'Internal: whether a refund of p_amount gets refund_in_progress.';
