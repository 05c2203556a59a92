-- claim_due_refund as servers of schema version 3 call it, during an upgrade. Nothing is due for them any more.
CREATE OR REPLACE FUNCTION payments.claim_due_refund(
    p_providers text[],
    p_lease     interval DEFAULT '60 seconds',
    p_ttl       interval DEFAULT '24 hours',
    p_quiet     interval DEFAULT '60 seconds',
    p_refund_id text DEFAULT NULL
)
RETURNS payments.due_refund
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN NULL;
END;
$function$;

COMMENT ON FUNCTION payments.claim_due_refund(text[], interval, interval, interval, text) IS 'Of schema version 3, for its servers during an upgrade.';
