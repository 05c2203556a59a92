-- A charge or a refund in its present state, for its merchant only.
CREATE OR REPLACE FUNCTION payments.get_movement(p_merchant text, p_movement_id text, p_kind text)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_answer payments.answer;
BEGIN
    SELECT m INTO v_answer.movement
      FROM payments.movements AS m
     WHERE m.movement_id = p_movement_id AND m.merchant = p_merchant AND m.kind = p_kind;
    IF NOT FOUND THEN
        RETURN v_answer;
    END IF;
    SELECT m INTO v_answer.charge
      FROM payments.movements AS m
     WHERE m.order_id = (v_answer.movement).order_id AND m.movement_id = (v_answer.movement).of_id;
    IF current_setting('synchronous_standby_names') <> '' AND (v_answer.movement).status IN ('succeeded', 'failed') THEN -- see guard.claim
        PERFORM pg_logical_emit_message(true, 'payonce', '');
    END IF;
    RETURN v_answer;
END;
$function$;

COMMENT ON FUNCTION payments.get_movement(text, text, text) IS
'The charge or refund as it is now; movement is null when it does not exist or belongs to another merchant.';
