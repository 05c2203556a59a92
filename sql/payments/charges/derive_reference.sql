-- Derives a reference for a charge that cannot use the order's first reference, such as a second charge at the same
-- provider account. It uses nothing random, so recovery can compute the reference again if the charge's row is lost.
CREATE OR REPLACE FUNCTION payments.derive_reference(p_stem text, p_charge_id text, p_ordinal int)
RETURNS text
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_hash      bytea := sha256((right(p_charge_id, 8) || '/' || p_ordinal::text)::bytea);
    v_reference text := p_stem;
BEGIN
    FOR v_byte IN 0..5 LOOP
        v_reference := v_reference || substr('abcdefghijklmnopqrstuvwxyz234567', 1 + get_byte(v_hash, v_byte) % 32, 1);
    END LOOP;
    RETURN v_reference;
END;
$function$;

COMMENT ON FUNCTION payments.derive_reference(text, text, int) IS
'Internal: p_stem and six base-32 digits derived from the charge''s owner digits and p_ordinal.';
