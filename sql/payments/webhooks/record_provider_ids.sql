-- Stores the extra IDs that a webhook reports for a payment, such as the number of a receipt that was sent later. The
-- payment's status does not change, so this needs neither a de-duplication key nor the order's lock.
CREATE OR REPLACE FUNCTION payments.record_provider_ids(p_evidence jsonb)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_evidence payments.evidence := jsonb_populate_record(NULL::payments.evidence, '{"account": ""}' || p_evidence);
    v_match    payments.match := payments.match_attempt(p_evidence => v_evidence, p_attempt => NULL);
    v_payment  payments.movements := payments.find_held_payment(p_evidence => v_evidence, p_request => v_match.charge);
BEGIN
    IF v_match.outcome = 'matched' AND v_payment.kind IS DISTINCT FROM 'charge' THEN
        v_payment := v_match.charge;
    END IF;
    IF v_payment.kind = 'charge' THEN
        PERFORM payments.add_provider_ids(
            p_merchant => v_payment.merchant, p_charge_id => v_payment.movement_id, p_ids => v_evidence.other_ids);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.record_provider_ids(jsonb) IS
'Stores other_ids of p_evidence (fields of payments.evidence) for the charge that it matches. Other evidence changes nothing.';
