-- Reports whether a charge ID from a provider belongs to a charge of ours whose row was lost. payonce commits a
-- charge's row before it calls the provider. So if the charge began before the loss and has no row, the row was lost.
--
-- The charge ID contains the time at which the charge began, by a payonce server's clock. c_skew allows for that clock
-- being fast.
CREATE OR REPLACE FUNCTION payments.is_charge_lost(p_charge_id text, p_order_id text, p_account text, p_prefix text, p_detected_at timestamptz)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_skew     CONSTANT interval := interval '1 minute';
    v_merchant text := payments.find_charge_owner(p_charge_id => p_charge_id, p_prefix => p_prefix, p_order_id => p_order_id);
BEGIN
    IF (v_merchant <> '' AND p_account IN ('', v_merchant) AND payments.charge_time(p_charge_id => p_charge_id) < p_detected_at + c_skew) IS NOT TRUE THEN
        RETURN false;
    END IF;
    PERFORM 1 FROM payments.movements AS m WHERE m.merchant = v_merchant AND m.movement_id = p_charge_id;
    RETURN NOT FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.is_charge_lost(text, text, text, text, timestamptz) IS
'Whether the loss at p_detected_at took the row of this charge, which the provider account p_account has. p_prefix: the start of its references.';
