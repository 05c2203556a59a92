-- Claims one queued order by putting off its next try.
CREATE OR REPLACE FUNCTION payments.claim_order_lookup()
RETURNS TABLE (merchant text, order_id text)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
    v_row payments.order_lookups;
BEGIN
    SELECT * INTO v_row FROM payments.order_lookups AS l WHERE l.due_at <= v_now ORDER BY l.due_at LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED;
    v_row.due_at := v_now + least(interval '10 seconds' * pow(2, least(v_row.tries, 20)), '1 hour');
    RETURN QUERY
    UPDATE payments.order_lookups AS l SET tries = l.tries + 1, due_at = v_row.due_at
     WHERE l.merchant = v_row.merchant AND l.order_id = v_row.order_id
    RETURNING l.merchant, l.order_id;
END;
$function$;

COMMENT ON FUNCTION payments.claim_order_lookup() IS
'The order whose look-up has been due longest; no row if none is due.';
