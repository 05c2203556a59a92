-- Marks a message as delivered.
CREATE OR REPLACE FUNCTION payments.outbox_delivered(p_order_id text, p_kind text, p_reference text)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    UPDATE payments.outbox AS e
       SET delivered_at = v_now
     WHERE e.order_id = p_order_id AND e.kind = p_kind AND e.reference = p_reference AND e.delivered_at IS NULL;
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.outbox_delivered(text, text, text) IS
'Marks a message as delivered; false when it is not there or was delivered before.';
