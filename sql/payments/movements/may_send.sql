-- Decides whether a client's retry may send an unresolved attempt again. It returns false if:
--   - the provider accepts no further try under the attempt's reference (movements.spent is true);
--   - the attempt is a refund that the payment's debt no longer covers (is_refund_covered);
--   - the attempt is a charge that should already be closed (closes_at); or
--   - the attempt is a charge, and another charge of the same order is debiting the buyer's account.
--
-- The rest of this comment collects the rules for resending a refund, which are spread over several functions. All of
-- them are SQL functions, except for mayResend in internal/payments/attempt.go. The rules refer to two kinds of
-- failure: 'unsent' (the provider did not apply the refund) and 'refused' (the provider declined it).
--
-- A refund can be sent again in four situations.
--
-- 1. A client retries an unresolved refund (processing or in_doubt) with the same key.
--   - payonce queries the provider first, and resends the same reference only after "not found", or if the provider
--     lists a refund without a reference that may be this one.
--   - If an earlier request may still be in flight, "not found" is not enough. The provider must also guarantee that
--     the earlier request can no longer take effect, or payonce's policy for that provider must set ResendRefund
--     (mayResend).
--
-- 2. The reconciler sends an unresolved or queued refund (claim_due_movement).
--   - Both may_resend_refund (SQL) and mayResend (Go) must allow it, and the column movements.spent must be false.
--   - The reconciler stops sending after it has claimed the refund 36 times. Claims that sent nothing count too.
--   - It also stops when the debt no longer covers the refund, or, for a client's refund, when the database loses
--     commits (weigh_loss).
--   - Once the reconciler has stopped, the refund fails as soon as the provider proves, or an operator confirms, that
--     it was not applied (weigh_evidence). That failure opens a case (settle_refund).
--
-- 3. A client requests a failed refund again, with the same refund ID and a new key. After an 'unsent' failure, the
--    old key works too.
--   - The debt must cover the refund, and the payment must have no open or lost dispute (start_refund). The refund
--     cannot start while it must wait for another refund of that payment (awaits_other_refund).
--   - The provider is queried first if the failure is uncertain: the row is a legacy one, or
--     the refund failed only because its in-flight window ended.
--   - If commits were lost, the provider's list of refunds is read first.
--   - add_refund reuses the reference after an 'unsent' or 'refused' failure, if the provider still accepts that
--     reference. Otherwise it stores a new attempt under a new reference.
--
-- 4. An operator requests the refund of an excess payment again, after an 'unsent' or 'refused' failure.
--   - operator_refund_extra queues it. The reconciler sends the same reference, if the provider still accepts it.
--
-- Once the provider has accepted a refund, payonce does not send it again unless it later fails.
CREATE OR REPLACE FUNCTION payments.may_send(p_order payments.orders, p_attempt payments.movements)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_attempt.spent THEN
        RETURN false;
    ELSIF p_attempt.kind = 'refund' THEN
        RETURN payments.is_refund_covered(p_refund => p_attempt);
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
