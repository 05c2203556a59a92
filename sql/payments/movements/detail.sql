-- What the journal says of a movement beside its charge.
CREATE OR REPLACE FUNCTION payments.detail(p_movement payments.movements, p_more jsonb DEFAULT '{}')
RETURNS jsonb
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF p_movement.kind = 'charge' THEN
        RETURN jsonb_strip_nulls(p_more);
    END IF;
    RETURN jsonb_strip_nulls(p_more || jsonb_build_object(p_movement.kind || '_id', p_movement.movement_id, 'amount', p_movement.amount));
END;
$function$;

COMMENT ON FUNCTION payments.detail(payments.movements, jsonb) IS
'Internal: p_more, with the number and amount of a refund or dispute, for the journal.';
