-- Opens a case about a charge or refund that may have had cases of this kind before. Their event keys are its ID, and
-- then its ID with #2, #3 and so on.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.open_next_case(p_subject payments.movements, p_kind text, p_detail jsonb)
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_key text;
BEGIN
    SELECT p_subject.movement_id || CASE WHEN count(*) > 0 THEN '#' || count(*) + 1 ELSE '' END INTO v_key
      FROM payments.cases AS c
     WHERE c.merchant = p_subject.merchant AND c.order_id = p_subject.order_id
       AND (c.kind = p_kind AND starts_with(c.event_key || '#', p_subject.movement_id || '#')) IS TRUE;
    PERFORM payments.open_case(
        p_merchant => p_subject.merchant, p_kind => p_kind, p_order_id => p_subject.order_id,
        p_charge_id => coalesce(p_subject.of_id, p_subject.movement_id), p_event_key => v_key, p_detail => p_detail);
    RETURN (SELECT c.case_id FROM payments.cases AS c
             WHERE c.merchant = p_subject.merchant AND c.order_id = p_subject.order_id AND c.kind = p_kind
               AND c.event_key = v_key);
END;
$function$;

COMMENT ON FUNCTION payments.open_next_case(payments.movements, text, jsonb) IS
'Internal: opens a new case, and returns its ID.';
