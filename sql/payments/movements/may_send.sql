-- Decides whether a client's retry may send an unresolved attempt again, as far as the order and the reference are
-- concerned. It may not if the provider accepts no further try under the reference (the column spent). A charge is also
-- refused once closes_at has passed, or while a debit is in progress on a pending charge of the same order. Only
-- resume_request calls this function.
--
-- This is only one of several checks. Taken together, they let a refund be sent again in four situations:
--   1. The refund is unresolved (processing or in_doubt), and the client repeats its request with the same key. The
--      server queries the provider first, and resends the same reference only after "not found". If an earlier request
--      may be in flight, the provider must also have blocked that request, or have the policy ResendRefund (see
--      mayResend in internal/payments/attempt.go). A dispute or a dashboard refund in the meantime does not prevent
--      this resend, because the client has asked for it.
--   2. The refund is unresolved or queued, and may_resend_refund lets the reconciler send it (claim_due_movement).
--      mayResend applies here too. The reconciler may send only during its first 36 claims of the refund, including
--      claims that send nothing. It never sends a reference that is used up. It also stops sending a client's refund
--      after a dispute, a dashboard refund or a loss of commits (weigh_loss). Once the reconciler has stopped, proof
--      that the provider did not apply the refund makes it fail (weigh_evidence) and opens a case (settle_refund). The
--      same happens if an operator declares that the refund was not applied.
--   3. The refund has failed, and a client requests it again under a new key with the same refund ID. The same key also
--      works if the refund failed as unsent. start_refund requires that the payment has no refund to wait for
--      (awaits_other_refund), no open or lost dispute, and enough money left. It first asks for a status query if the
--      failed row is a legacy row, or if only the end of the in-flight window proved the failure. If commits were lost,
--      it also asks for the provider's list of refunds. add_refund reuses the reference of an unsent or refused
--      attempt, unless that reference is used up. Otherwise it stores a new attempt under a new reference.
--   4. The refund of an excess payment has failed as unsent or refused, and an operator requests it again
--      (operator_refund_extra). The reconciler sends the same reference, which must not be used up.
-- A refund that the provider has accepted is sent again only if it fails later, as in situation 3. If a completed key
-- has expired, a request with that key and no refund ID asks for a new refund.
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
    -- In the meantime, the buyer may have started a bank debit on an earlier payment page. A resend would then charge
    -- the buyer twice.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_attempt.merchant AND m.order_id = p_attempt.order_id AND m.status = 'pending' AND m.debiting;
    RETURN NOT FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_send(payments.orders, payments.movements) IS
'Internal: whether the order and the reference allow an unresolved attempt to be sent again.';
