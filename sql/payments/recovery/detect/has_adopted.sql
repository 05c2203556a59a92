-- Reports whether a payment or refund has been adopted since p_since, that is, stored from a provider's report because
-- the database had no row for it. A refund from a provider's dashboard counts too, because it looks the same as a
-- refund whose row was lost.
CREATE OR REPLACE FUNCTION payments.has_adopted(p_since timestamptz)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
DECLARE
    -- The search starts an hour before p_since. An adopted charge's created_at comes from the time in its ID, which is
    -- too early if the clock of the server that made the ID was behind.
    c_earliest CONSTANT timestamptz := p_since - interval '1 hour';
BEGIN
    PERFORM 1 FROM payments.movements AS m
       JOIN payments.journal AS j ON j.merchant = m.merchant AND j.order_id = m.order_id AND j.charge_id = m.movement_id
      WHERE m.created_at >= c_earliest AND j.event = 'charge_adopted' AND j.at >= p_since
      LIMIT 1;
    IF FOUND THEN
        RETURN true;
    END IF;
    -- Recognize an adopted refund by its journal, which has no refund_started entry. The origin column is not enough,
    -- because it changes from external to client when a client's retry takes the refund over.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.created_at >= p_since AND m.kind = 'refund' AND m.origin IN ('external', 'client')
        AND NOT EXISTS (SELECT 1 FROM payments.journal AS j
                         WHERE j.merchant = m.merchant AND j.order_id = m.order_id AND j.event = 'refund_started' AND j.at >= m.created_at
                           AND j.detail ->> 'refund_id' = coalesce(m.retry_of, m.movement_id))
      LIMIT 1;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.has_adopted(timestamptz) IS
'Internal: whether anything was adopted since then. On Citus it reads all workers.';
