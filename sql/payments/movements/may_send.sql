-- Decides whether the order and the reference allow a client's retry to send an unresolved attempt again. A used-up
-- reference (spent) is never allowed. A charge is also refused once closes_at has passed, or while a pending charge of
-- its order is being debited. Only resume_request calls this function.
--
-- It is one of several checks. A refund is sent again in these four situations:
--   1. It is unresolved (processing or in_doubt), and the client repeats the request with the same key. The new holder
--      queries the provider first, and sends the same reference only after "not found". If an earlier request may be in
--      flight, the provider must also have barred that request or have the policy ResendRefund (mayResend in
--      internal/payments/attempt.go). The client is asking, so a dispute or a dashboard refund since then does not stop it.
--   2. It is unresolved or queued, and may_resend_refund allows the reconciler to send it (claim_due_movement), again
--      subject to mayResend. That holds for the reconciler's first 36 claims, whether or not they send, and never once the
--      reference is used up. A client's refund also stops after a dispute, a dashboard refund or a loss (weigh_loss). If the
--      provider has then provably not applied it, or if an operator releases it, it fails (weigh_evidence) and opens a
--      case (settle_refund).
--   3. It has failed, and a client requests it again: under a new key with the same refund ID, or under the same key if
--      it failed as unsent. start_refund requires that the payment has no refund to wait for (awaits_other_refund), no open or lost dispute,
--      and enough money left. It asks for a status query first if the failure is a legacy row's, or if only the end of
--      the in-flight window proved it, and for the provider's list of refunds if commits were lost. add_refund reuses the
--      reference of an unsent or refused attempt unless it is used up, and otherwise stores a new attempt under a new reference.
--   4. It refunds an excess payment, has failed as unsent or refused, and an operator requests it again
--      (operator_refund_extra). The reconciler sends the same reference, which must not be used up.
-- A refund that the provider has accepted is sent again only if it fails later, as in situation 3. A request without a
-- refund ID whose completed key has expired asks for a new refund.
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
    -- The buyer may have started a bank debit on an earlier page since, and would then pay twice.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_attempt.merchant AND m.order_id = p_attempt.order_id AND m.status = 'pending' AND m.debiting;
    RETURN NOT FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.may_send(payments.orders, payments.movements) IS
'Internal: whether the order and the reference allow an unresolved attempt to be sent again.';
