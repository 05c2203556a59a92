-- A refund request whose row was lost may still be on its way to the provider. This returns for how much longer.
-- The setting exists for tests that run in real time. With a real provider, a shorter wait can refund twice.
CREATE OR REPLACE FUNCTION payments.find_lost_refund_wait(p_charge payments.movements)
RETURNS interval
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_in_flight CONSTANT interval := coalesce(nullif(current_setting('payonce.test_lost_refund_wait', true), ''), '10 minutes')::interval;
    v_lost_at   timestamptz := (SELECT max(r.detected_at) FROM payments.recoveries AS r);
BEGIN
    RETURN CASE WHEN p_charge.created_at < v_lost_at THEN greatest(v_lost_at + c_in_flight - clock_timestamp(), interval '0') ELSE interval '0' END;
END;
$function$;

COMMENT ON FUNCTION payments.find_lost_refund_wait(payments.movements) IS
'Internal: the time until no lost refund of this charge can be in flight; zero if none can. The caller has called get_recovery.';
