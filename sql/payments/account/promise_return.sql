-- Stores the decision behind a refund or repayment that was just inserted. p_adds is the amount that is new for
-- certain, as with a new refund_id of the shop. Otherwise the money pays a debt first, and raises the promise only by
-- the rest.
--
-- A refund from the provider's dashboard, or a transfer, does not count the refunds that payonce has underway. So if
-- one of those succeeds too, it shows as an excess.
--
-- The caller has locked the order, and calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.promise_return(p_refund payments.movements, p_adds bigint DEFAULT 0)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_account  payments.payment_account;
    v_promised bigint;
BEGIN
    PERFORM payments.open_account(p_merchant => p_refund.merchant, p_charge_id => p_refund.of_id);
    v_account := payments.get_account(p_merchant => p_refund.merchant, p_charge_id => p_refund.of_id);
    v_promised := least(v_account.paid, greatest(
        v_account.promised + p_adds,
        v_account.refunded + v_account.written_off + CASE
            WHEN p_refund.origin IN ('external', 'manual') THEN v_account.external
            ELSE v_account.underway + v_account.stranded END));
    UPDATE payments.movements AS m
       SET promised = coalesce(m.promised, 0) + v_promised - v_account.promised
     WHERE m.merchant = p_refund.merchant AND m.movement_id = p_refund.movement_id;
    -- The promise now covers any excess over the old one. Its case stays open, for a person to close.
    UPDATE payments.returns AS r
       SET promised = v_promised, excess = greatest(r.excess - v_promised + v_account.promised, 0),
           unpromised = array_remove(r.unpromised, coalesce(p_refund.retry_of, p_refund.movement_id)::text)
     WHERE r.merchant = p_refund.merchant AND r.order_id = p_refund.order_id AND r.charge_id = p_refund.of_id;
END;
$function$;

COMMENT ON FUNCTION payments.promise_return(payments.movements, bigint) IS
'Internal: raises the promise of the payment of p_refund, never above the payment.';
