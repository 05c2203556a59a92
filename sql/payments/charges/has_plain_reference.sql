-- Reports whether a charge's reference is only a prefix and the order ID. Another system on the provider account can
-- send the same text. It cannot send a charge ID or a derived suffix, because both depend on the installation's ID.
CREATE OR REPLACE FUNCTION payments.has_plain_reference(p_charge payments.movements)
RETURNS boolean
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    IF (right(p_charge.number, char_length(p_charge.order_id)) = p_charge.order_id
        AND p_charge.number <> p_charge.movement_id) IS NOT TRUE
        OR p_charge.origin IN ('imported_paid', 'imported_unpaid') -- The import says that it is ours.
    THEN
        RETURN false;
    END IF;
    -- A derived suffix can end with a short order ID by chance. add_charge uses no higher ordinal than this loop.
    IF char_length(p_charge.order_id) < 6 THEN
        FOR v_ordinal IN 1..p_charge.attempt + 9 LOOP
            IF p_charge.number = payments.derive_reference(p_stem => left(p_charge.number, -6),
                                                           p_charge_id => p_charge.movement_id, p_ordinal => v_ordinal)
            THEN
                RETURN false;
            END IF;
        END LOOP;
    END IF;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.has_plain_reference(payments.movements) IS
'Internal: whether another system could have made a payment under this charge''s reference.';
