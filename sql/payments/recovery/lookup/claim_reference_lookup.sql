-- Claims one reference from the look-up queue, by moving its due_at into the future. After twelve tries, the reference
-- is no longer looked up, and its case is left to an operator.
CREATE OR REPLACE FUNCTION payments.claim_reference_lookup(p_done jsonb DEFAULT NULL)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now      timestamptz := clock_timestamp();
    v_row      payments.reference_lookups := jsonb_populate_record(NULL::payments.reference_lookups, p_done);
    v_evidence payments.evidence;
    v_charge   payments.movements;
    v_held     payments.movements;
BEGIN
    UPDATE payments.reference_lookups AS l SET due_at = NULL
     WHERE (l.number, l.trade_no, l.refund_number, l.provider, l.account) = (v_row.number, v_row.trade_no, v_row.refund_number, v_row.provider, v_row.account);
    SELECT * INTO v_row FROM payments.reference_lookups AS l WHERE l.due_at <= v_now ORDER BY l.due_at LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    v_row.due_at := CASE WHEN v_row.tries < 11 THEN v_now + interval '1 minute' * pow(2, v_row.tries) END;
    UPDATE payments.reference_lookups AS l SET tries = l.tries + 1, due_at = v_row.due_at
     WHERE (l.number, l.trade_no, l.refund_number, l.provider, l.account) = (v_row.number, v_row.trade_no, v_row.refund_number, v_row.provider, v_row.account);
    SELECT v_row.provider, v_row.account, nullif(v_row.number, ''), v_row.trade_no
      INTO v_evidence.provider, v_evidence.account, v_evidence.number, v_evidence.trade_no;
    v_charge := payments.find_charge(p_evidence => v_evidence);
    v_evidence.refund_amount := v_row.refund_amount;
    v_held := payments.find_held_payment(p_evidence => v_evidence, p_request => v_charge);
    RETURN to_jsonb(v_row) || jsonb_build_object(
        'charge', CASE WHEN v_held.kind = 'charge' THEN v_held ELSE v_charge END);
END;
$function$;

COMMENT ON FUNCTION payments.claim_reference_lookup(jsonb) IS
'Marks the look-up p_done as answered, and returns the next one that is due, with its charge if there is one; null if none is due.';
