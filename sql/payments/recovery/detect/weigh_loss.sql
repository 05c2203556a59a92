-- Reports which precautions to take before sending a refund or a reversal, given that commits may have been lost. The
-- COMMENT ON FUNCTION at the end of this file explains each result.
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
    -- A refund request may have been sent just before its record was lost. c_wait is how long it may still take to
    -- reach the provider. The server passes a value for each provider in p_waits. Without one, it is 10 minutes.
    -- The setting payonce.test_lost_refund_wait is only for tests that run in real time. With a real provider, a
    -- shorter wait can cause a double refund.
    c_wait CONSTANT interval := coalesce(nullif(current_setting('payonce.test_lost_refund_wait', true), ''),
                                         p_waits ->> p_charge.provider, '10 minutes')::interval;
BEGIN
    PERFORM payments.get_recovery();
    -- ask_first: query the provider before each refund, because the charge may have a refund whose record was lost.
    -- This applies to any charge created before a recovery window ended. Charges created during the window count
    -- because they may be lost charges that payonce has recreated.
    -- Windows that an operator declared harmless count too: the operator may be wrong, and the query is only one call.
    SELECT bool_or(p_charge.created_at < coalesce(r.ended_at, 'infinity')) IS TRUE,
           max(r.detected_at) FILTER (WHERE r.verdict IS DISTINCT FROM 'harmless')
      INTO ask_first, lost_at
      FROM payments.recoveries AS r
     WHERE r.detected_at > '-infinity';
    -- in_flight_until is the time until which a refund request whose record was lost may still reach the provider.
    -- Such a request can only refund money that was paid before the loss, so the time is set in two situations:
    --   - p_charge may have been paid before the loss.
    --   - p_charge was created within c_wait after the loss, and the provider never reported its charge ID (unmarked
    --     is true). p_charge may have reused the reference of a lost charge. The money that it shows as paid would
    --     then be the lost charge's, from before the loss.
    in_flight_until := CASE WHEN payments.may_predate_loss(p_charge => p_charge, p_lost_at => lost_at)
                                 OR p_charge.unmarked AND p_charge.created_at < lost_at + c_wait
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
