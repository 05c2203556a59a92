-- Decides whether a client's retry may send an unresolved attempt again. The answer is no if the reference is used up
-- (the column spent), which means that the provider accepts no further try under it. For a charge, the answer is also
-- no once closes_at has passed, or while a pending charge of the same order has a debit in progress. Only
-- resume_request calls this function.
--
-- Other functions make further checks. Together, they allow a refund to be sent again in four situations.
--
-- 1. A client retries an unresolved refund (processing or in_doubt) with the same key.
--   - payonce queries the provider first, and resends the same reference only after "not found".
--   - If an earlier request may still be in flight, "not found" is not enough. The provider must also have blocked
--     that request, or have the policy ResendRefund (see mayResend in internal/payments/attempt.go).
--   - A dispute or a dashboard refund in the meantime does not prevent the resend, because the client asked for it.
--
-- 2. The reconciler sends an unresolved or queued refund (claim_due_movement).
--   - Both may_resend_refund and mayResend must allow it. The provider must still accept the reference (NOT spent).
--   - The reconciler stops sending after it has claimed the refund 36 times. Claims that sent nothing count too.
--   - It also stops sending a client's refund after a dispute, a dashboard refund or a loss of commits (weigh_loss).
--   - After it has stopped, the refund fails once the provider proves, or an operator declares, that the refund was
--     not applied (weigh_evidence). That failure opens a case (settle_refund).
--
-- 3. A client requests a failed refund again, with the same refund ID and a new key. If the refund failed as unsent,
--    the old key works too.
--   - The payment must have enough money left, no open or lost dispute, and no other refund to wait for (start_refund,
--     awaits_other_refund).
--   - The provider is queried first if the failure is uncertain: the row is from before schema version 9 (legacy), or
--     the refund failed only because its in-flight window ended.
--   - If commits were lost, the provider's list of refunds is read first.
--   - add_refund reuses the reference if the attempt failed as unsent or refused and the reference is not used up.
--     Otherwise it stores a new attempt under a new reference.
--
-- 4. An operator requests the refund of an excess payment again, after it failed as unsent or refused
--    (operator_refund_extra). The reconciler sends the same reference, if the provider still accepts it (NOT spent).
--
-- A refund that the provider has accepted is sent again only if it fails later (situation 3). Once a completed key has
-- expired, a request with that key and no refund ID counts as a new refund.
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
    -- Since this attempt was created, the buyer may have started a bank debit on an earlier payment page. Resending
    -- this attempt would then charge the buyer twice.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_attempt.merchant AND m.order_id = p_attempt.order_id AND m.status = 'pending' AND m.debiting;
    RETURN NOT FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_send(payments.orders, payments.movements) IS
'Internal: whether the order and the reference allow an unresolved attempt to be sent again.';
