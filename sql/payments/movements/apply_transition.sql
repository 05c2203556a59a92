-- Stores a change of state that does not go through weigh_evidence, such as a takeover, a resend or a dispute's result.
--
-- The caller has locked the order and the attempt.
CREATE OR REPLACE FUNCTION payments.apply_transition(p_attempt payments.movements, p_evidence payments.evidence)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_row payments.movements := payments.decide_transition(p_attempt => p_attempt, p_evidence => p_evidence, p_now => clock_timestamp());
BEGIN
    IF (v_row.status, v_row.failure_kind) IS DISTINCT FROM (p_attempt.status, p_attempt.failure_kind) THEN
        UPDATE payments.movements AS m
           SET status = v_row.status, failure_kind = v_row.failure_kind, failure_code = v_row.failure_code,
               failure_message = v_row.failure_message, updated_at = v_row.updated_at
         WHERE m.merchant = p_attempt.merchant AND m.movement_id = p_attempt.movement_id
        RETURNING m.* INTO v_row;
    END IF;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.apply_transition(payments.movements, payments.evidence) IS
'Internal: stores the result of decide_transition, and returns the attempt.';
