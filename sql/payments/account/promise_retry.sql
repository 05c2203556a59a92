-- Stores the promise of a failed refund that has none, when it is first retried. Such a refund was rejected before its
-- payment had an account. The shop may have repaid the buyer since, so the repayments recorded since then count.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.promise_retry(p_refund payments.movements)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_id     text := coalesce(p_refund.retry_of, p_refund.movement_id);
    v_until  timestamptz := clock_timestamp() + interval '5 minutes';
    v_repaid bigint;
BEGIN
    PERFORM 1 FROM payments.returns AS r
      WHERE r.merchant = p_refund.merchant AND r.order_id = p_refund.order_id AND r.charge_id = p_refund.of_id
        AND v_id = ANY (r.unpromised);
    IF NOT FOUND THEN
        RETURN;
    END IF;
    SELECT coalesce(sum(m.amount), 0)::bigint INTO v_repaid
      FROM payments.movements AS m
     WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND m.of_id = p_refund.of_id
       AND (m.origin = 'manual' AND m.status = 'succeeded' AND m.retry_of IS NULL AND m.created_at >= (
           SELECT f.created_at FROM payments.movements AS f
            WHERE f.merchant = p_refund.merchant AND f.movement_id = v_id)) IS TRUE;
    PERFORM payments.promise_return(p_refund => p_refund, p_adds => greatest(p_refund.amount - v_repaid, 0));
    -- As for a client that was told to retry, the case opens only if no retry starts.
    UPDATE payments.returns AS r
       SET paused_until = v_until
     WHERE r.merchant = p_refund.merchant AND r.order_id = p_refund.order_id AND r.charge_id = p_refund.of_id
       AND r.refusal IS NULL;
    PERFORM payments.settle_payments(p_merchant => p_refund.merchant, p_order_id => p_refund.order_id);
END;
$function$;

COMMENT ON FUNCTION payments.promise_retry(payments.movements) IS
'Internal: promises a refund that is listed in payments.returns.unpromised.';
