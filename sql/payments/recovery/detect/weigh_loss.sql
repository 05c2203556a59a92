-- Reports which precautions a payment and its refund need because commits may have been lost. The functions that
-- decide whether to send a refund or a reversal share these rules. The COMMENT below explains each result.
CREATE OR REPLACE FUNCTION payments.weigh_loss(
    p_charge            payments.movements,
    p_refund            payments.movements,
    p_waits             jsonb DEFAULT NULL,
    OUT ask_first       boolean,
    OUT in_flight_until timestamptz,
    OUT needs_client    boolean,
    OUT lost_at         timestamptz
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    -- How long a refund request whose record was lost may still take to reach the provider. The server passes this
    -- wait for each provider. If it passes none, as servers of version 0.4.0 do, the wait is 10 minutes. The setting
    -- payonce.test_lost_refund_wait is only for tests that run in real time. With a real provider, a shorter wait can
    -- cause a double refund.
    c_wait CONSTANT interval := coalesce(nullif(current_setting('payonce.test_lost_refund_wait', true), ''),
                                         p_waits ->> p_charge.provider, '10 minutes')::interval;
BEGIN
    PERFORM payments.get_recovery();
    -- If a charge was created before a recovery window ended, the record of one of its refunds may have been lost. The
    -- provider must then be queried before each refund (ask_first). A charge created during the window counts too,
    -- because it may be a lost charge that was stored again. The query is made even if an operator declared that
    -- nothing was lost, because the operator may be wrong and it costs only one call.
    SELECT bool_or(p_charge.created_at < coalesce(r.ended_at, 'infinity')) IS TRUE,
           max(r.detected_at) FILTER (WHERE r.verdict IS DISTINCT FROM 'harmless')
      INTO ask_first, lost_at
      FROM payments.recoveries AS r
     WHERE r.detected_at > '-infinity';
    -- A refund request whose record was lost may still be in flight. It can only be for a payment that was made before
    -- the loss, so in_flight_until is set for two kinds of charge:
    --   - A charge created before the loss.
    --   - A charge created soon after the loss, if the provider never reported our charge ID with its payment
    --     (unmarked). This charge may have reused a lost charge's reference, so its payment may really be the lost
    --     charge's payment.
    in_flight_until := CASE WHEN p_charge.created_at < lost_at OR p_charge.unmarked AND p_charge.created_at < lost_at + c_wait
                            THEN lost_at + c_wait END;
    needs_client := (p_refund.origin = 'client' AND p_refund.created_at < lost_at) IS TRUE;
END;
$function$;

COMMENT ON FUNCTION payments.weigh_loss(payments.movements, payments.movements, jsonb) IS
'Internal: p_charge or p_refund may be null, if the caller needs nothing that depends on it. p_waits: {provider: its LostRefundWait}.
  ask_first        a lost request may have refunded p_charge: list or query its refunds before each send. This never expires,
                   because not every provider lists refunds, and Stripe forgets its idempotency keys.
  in_flight_until  until then, such a request may still reach the provider; null if there can be none.
  needs_client     lost commits may hide that p_refund failed and that its merchant made another: the reconciler only queries it.
  lost_at          when the latest loss that is not harmless was detected; null if there was none.';
