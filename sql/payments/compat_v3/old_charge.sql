-- A charge as servers of schema version 3 know it.
CREATE OR REPLACE FUNCTION payments.old_charge(p_movement payments.movements)
RETURNS payments.charges
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_charge payments.charges;
BEGIN
    v_charge := jsonb_populate_record(
        NULL::payments.charges,
        to_jsonb(p_movement) || jsonb_build_object('charge_id', p_movement.movement_id, 'unanswered_at', p_movement.sent_at));
    RETURN v_charge;
END;
$function$;

COMMENT ON FUNCTION payments.old_charge(payments.movements) IS 'Internal: for the functions of schema version 3.';
