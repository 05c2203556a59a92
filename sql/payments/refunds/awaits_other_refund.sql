-- Decides whether a new refund must wait for an earlier refund of the same payment that has no result yet. Normally it
-- must, because the new request may be the same refund under another key.
--
-- The exception is an earlier refund that cannot be sent again under its reference (spent is true), for example
-- because Stripe keeps replaying a stored 500. No retry can resolve such a refund, and it may stay without a result
-- for a day. To avoid blocking all refunds for that long, only new refunds of the same amount wait for it.
-- The account still reserves the earlier refund's amount.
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
