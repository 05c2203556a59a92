-- Decides whether a client's retry may send an unresolved attempt again. It returns false if:
--   - the provider accepts no further try under the attempt's reference (movements.spent is true);
--   - the attempt is a charge that should already be closed (closes_at); or
--   - the attempt is a charge, and a pending charge of the same order has a debit in progress.
--
-- The rules for refunds are spread over several functions. In all, a refund can be sent again in four situations.
--
-- 1. A client retries an unresolved refund (processing or in_doubt) with the same key.
--   - payonce queries the provider first, and resends the same reference only after "not found".
--   - If an earlier request may still be in flight, "not found" is not enough. Either the provider must have blocked
--     that request, or its policy must set ResendRefund (see mayResend in internal/payments/attempt.go).
--   - A dispute or a dashboard refund in the meantime does not prevent the resend, because the client asked for it.
--
-- 2. The reconciler sends an unresolved or queued refund (claim_due_movement).
--   - Both may_resend_refund and mayResend must allow it. The provider must still accept the reference (NOT spent).
--   - The reconciler stops sending after it has claimed the refund 36 times. Claims that sent nothing count too.
--   - It also stops sending a client's refund after a dispute, a dashboard refund or a loss of commits (weigh_loss).
--   - Once the reconciler has stopped sending, the refund fails as soon as the provider proves that it was not
--     applied, or an operator says so (weigh_evidence). That failure opens a case (settle_refund).
--
-- 3. A client requests a failed refund again, with the same refund ID and a new key. If the refund failed as unsent,
--    the old key works too.
--   - The payment must have enough money left, and must have no open or lost dispute (start_refund). The request is
--     also refused while it must wait for another refund of that payment (awaits_other_refund).
--   - The provider is queried first if the failure is uncertain: the row is from before schema version 9 (legacy), or
--     the refund failed only because its in-flight window ended.
--   - If commits were lost, the provider's list of refunds is read first.
--   - add_refund reuses the reference if the attempt failed as unsent or refused and the reference is not used up.
--     Otherwise it stores a new attempt under a new reference.
--
-- 4. The refund of an excess payment failed as unsent or refused, and an operator requests it again.
--   - operator_refund_extra queues it. The reconciler sends the same reference, if the provider still accepts it.
--
-- Once the provider has accepted a refund, payonce does not send it again unless it later fails.
--
-- If a client reuses a completed key after it has expired, and gives no refund ID, the request is a new refund.
CREATE OR REPLACE FUNCTION payments.may_send(p_order payments.orders, p_attempt payments.movements)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_attempt.spent OR p_attempt.kind = 'refund' THEN
        RETURN NOT p_attempt.spent;
    ELSIF payments.closes_at(p_order => p_order, p_charge => p_attempt) <= clock_timestamp() THEN
        RETURN false;
    END IF;
    -- The buyer may have started a bank debit on an earlier payment page after this attempt was created. Resending
    -- this attempt could then charge the buyer twice.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_attempt.merchant AND m.order_id = p_attempt.order_id AND m.status = 'pending' AND m.debiting;
    RETURN NOT FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_send(payments.orders, payments.movements) IS
'Internal: whether the order and the reference allow an unresolved attempt to be sent again.';
