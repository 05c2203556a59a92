-- Reports what lost commits mean for one payment and its refund. The functions for refunds and reversals read the
-- recovery windows only through this function.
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
    -- How long a lost refund request may still reach the provider. The setting payonce.test_lost_refund_wait is for
    -- tests that run in real time; with a real provider, a shorter wait can refund twice. The default of 10 minutes
    -- applies if the server passes no wait for the provider. Servers of version 0.4.0 never pass one.
    c_wait CONSTANT interval := coalesce(nullif(current_setting('payonce.test_lost_refund_wait', true), ''),
                                         p_waits ->> p_charge.provider, '10 minutes')::interval;
BEGIN
    PERFORM payments.get_recovery();
    -- Before a refund is sent, the provider must be queried if the charge was created before a recovery window ended.
    -- That includes a charge created during the window, because it may be a lost charge that was stored again. It also
    -- includes windows that were declared harmless: the query costs one call, and protects against a wrong verdict.
    SELECT bool_or(p_charge.created_at < coalesce(r.ended_at, 'infinity')) IS TRUE,
           max(r.detected_at) FILTER (WHERE r.verdict IS DISTINCT FROM 'harmless')
      INTO ask_first, lost_at
      FROM payments.recoveries AS r
     WHERE r.detected_at > '-infinity';
    -- If no report of the payment carried our charge ID (unmarked), the payment may be older than the charge's row.
    -- This happens when the charge reused the reference of a lost charge.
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
