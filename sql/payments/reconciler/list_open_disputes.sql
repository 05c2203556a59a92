-- Lists the disputes whose result payonce still awaits. 2C2P never reports a lost chargeback, so old disputes are left
-- out, or the list would only grow.
CREATE OR REPLACE FUNCTION payments.list_open_disputes(p_account text, p_provider text)
RETURNS TABLE (number text, dispute_id text)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_since timestamptz := clock_timestamp() - interval '180 days';
BEGIN
    RETURN QUERY
    SELECT (SELECT coalesce(c.number, c.reported_number, c.order_id)::text FROM payments.movements AS c
             WHERE c.merchant = d.merchant AND c.movement_id = d.of_id), d.trade_no::text
      FROM payments.movements AS d
     WHERE (d.kind <> 'charge' OR d.failure_kind IS NOT NULL)
       AND d.kind COLLATE "C" = 'dispute' AND d.created_at >= v_since
       AND (d.status = 'pending' AND d.account = p_account AND d.provider = p_provider) IS TRUE
     ORDER BY d.created_at;
END;
$function$;

COMMENT ON FUNCTION payments.list_open_disputes(text, text) IS
'The open disputes of a provider account from the last 180 days, each with the merchant reference of its payment.';
