-- Reports whether a payment or refund has been adopted since p_since. To adopt one is to store it from a provider's
-- report because the database has no row for it. A refund made in the provider's dashboard counts too, because payonce
-- cannot tell it from a refund of its own whose row was lost.
CREATE OR REPLACE FUNCTION payments.has_adopted(p_since timestamptz)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
DECLARE
    -- When a charge is adopted, its created_at is set to the time in its ID. The server that made the ID may have had
    -- a slow clock, and so may a provider that dates a refund. So the search starts an hour before p_since.
    c_earliest CONSTANT timestamptz := p_since - interval '1 hour';
BEGIN
    PERFORM 1 FROM payments.movements AS m
       JOIN payments.journal AS j ON j.merchant = m.merchant AND j.order_id = m.order_id AND j.charge_id = m.movement_id
      WHERE m.created_at >= c_earliest AND j.event = 'charge_adopted' AND j.at >= p_since
      LIMIT 1;
    IF FOUND THEN
        RETURN true;
    END IF;
    -- Look for an adopted refund: one that payonce stored from a provider's report because it had no row for it. Such
    -- a refund has no refund_started entry in the journal. Testing for origin = 'external' would miss some, because
    -- the origin changes to 'client' when a client's retry is linked to the refund.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.created_at >= c_earliest AND m.updated_at >= p_since AND m.kind = 'refund'
        AND m.origin IN ('external', 'client')
        AND NOT EXISTS (SELECT 1 FROM payments.journal AS j
                         WHERE j.merchant = m.merchant AND j.order_id = m.order_id AND j.event = 'refund_started' AND j.at >= m.created_at
                           AND j.detail ->> 'refund_id' = coalesce(m.retry_of, m.movement_id))
      LIMIT 1;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.has_adopted(timestamptz) IS
'Internal: whether anything was adopted since then. On Citus it reads all workers.';
