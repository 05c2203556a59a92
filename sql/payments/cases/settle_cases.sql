-- Closes the cases that have settled themselves: a payment for an order or charge that was
-- not here, and that is here since, such as after a failover had lost it.
-- Locks: the cases.
CREATE OR REPLACE FUNCTION payments.settle_cases()
RETURNS int
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_settled int;
BEGIN
    UPDATE payments.cases AS c
       SET resolved_at = v_now
     WHERE c.kind IN ('unknown_order', 'unknown_charge') AND c.resolved_at IS NULL
       AND EXISTS (SELECT FROM payments.movements AS m
                    WHERE c.merchant IN (m.merchant, m.account) AND m.kind = 'charge' AND m.status = 'succeeded' AND m.trade_no = c.event_key
                      AND (m.order_id = c.order_id OR m.provider = c.detail ->> 'provider' AND m.number = c.detail ->> 'number'));
    GET DIAGNOSTICS v_settled = ROW_COUNT;
    RETURN v_settled;
END;
$function$;

COMMENT ON FUNCTION payments.settle_cases() IS 'Closes the cases about payments whose charge is here since. Returns how many.';
