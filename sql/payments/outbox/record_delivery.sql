-- Records the result of a delivery attempt.
-- Locks: the event.
CREATE OR REPLACE FUNCTION payments.record_delivery(
    p_merchant   text,
    p_order_id   text,
    p_kind       text,
    p_reference  text,
    p_occurrence int,
    p_delivered  boolean,
    p_result     text
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE payments.outbox AS e
       SET delivered_at = CASE WHEN p_delivered THEN v_now END, last_result = left(p_result, 200)
     WHERE e.merchant = p_merchant AND e.order_id = p_order_id AND e.kind = p_kind AND e.reference = p_reference AND e.occurrence = p_occurrence
       AND e.delivered_at IS NULL;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.record_delivery(text, text, text, text, int, boolean, text) IS
'Records the result of a delivery attempt; false if the event is unknown or was already delivered.';
