-- Finds the merchant that a provider's report is about. A report from the shared provider account names no merchant, so
-- every shard is searched.
CREATE OR REPLACE FUNCTION payments.find_merchant(p_evidence jsonb, p_prefix text)
RETURNS text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_evidence payments.evidence := jsonb_populate_record(NULL::payments.evidence, '{"account": ""}' || p_evidence);
BEGIN
    RETURN coalesce(
        (payments.find_charge(p_evidence => v_evidence)).merchant,
        nullif((payments.find_held_payment(p_evidence => v_evidence, p_request => NULL)).merchant, ''),
        nullif(payments.find_charge_owner(p_charge_id => v_evidence.mark, p_prefix => p_prefix, p_order_id => v_evidence.order_id), ''));
END;
$function$;

COMMENT ON FUNCTION payments.find_merchant IS
'The merchant that evidence is about, or null. On Citus it selects the worker for apply_webhook and adopt_payment.';
