-- Decides whether the reconciler keeps querying an attempt that has just reached a final state. It does so in the
-- four situations below, in which that state can still be overturned. This function reads and writes no table.
CREATE OR REPLACE FUNCTION payments.needs_rechecks(
    p_before      payments.movements,
    p_after       payments.movements,
    p_evidence    payments.evidence,
    p_now         timestamptz,
    p_lost_cancel boolean
)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN CASE
        -- The attempt failed only because its in-flight window ended, so the provider may still apply the request
        -- late.
        WHEN p_after.status = 'failed' AND p_after.request_state = 'in_flight' AND p_evidence.in_flight_window > interval '0' THEN true
        -- The provider says that the reference is already in use. It may belong to an earlier attempt whose row was
        -- lost in a failover, and the buyer may still pay on that attempt's payment page.
        WHEN p_after.status = 'failed' AND p_evidence.in_use THEN true
        -- payonce may cancel a direct debit that stays without a result. This one took more than a minute to succeed,
        -- so a cancel may be on its way to the provider, where it would reverse the payment.
        WHEN p_after.status = 'succeeded' AND p_after.kind = 'charge' AND p_before.direct
            AND (p_before.status = 'failed' OR payments.blocks_order(p_charge => p_before))
            AND p_before.created_at < p_now - interval '1 minute' THEN true
        -- The database has recently lost commits, which may include the record of a cancel that payonce sent. That
        -- cancel could still reach the provider and reverse this payment (see may_meet_lost_cancel).
        WHEN p_after.status = 'succeeded' AND p_lost_cancel THEN true
        ELSE false END;
END;
$function$;

COMMENT ON FUNCTION payments.needs_rechecks(payments.movements, payments.movements, payments.evidence, timestamptz, boolean) IS
'Internal: whether the reconciler keeps querying an attempt that has just reached a final state.';
