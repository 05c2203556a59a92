-- Background work is left to the new servers.
CREATE OR REPLACE FUNCTION payments.take(
    p_scope       text,
    p_order_id    text,
    p_movement_id text,
    p_lease       interval DEFAULT '60 seconds',
    p_ttl         interval DEFAULT '24 hours',
    p_quiet       interval DEFAULT '60 seconds',
    p_checkout    interval DEFAULT NULL
)
RETURNS payments.task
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

COMMENT ON FUNCTION payments.take(text, text, text, interval, interval, interval, interval) IS
'Of schema version 7, for its servers during an upgrade.';
