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
BEGIN
    IF v_match.outcome = 'matched' THEN
        PERFORM payments.add_provider_ids(p_merchant => (v_match.charge).merchant, p_charge_id => (v_match.charge).movement_id,
                                          p_ids => v_evidence.other_ids);
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.record_provider_ids(jsonb) IS
'Stores other_ids of p_evidence (fields of payments.evidence) for the charge that it matches. Other evidence changes nothing.';
