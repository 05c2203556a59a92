-- Looks up an attempt's next state in list_transitions. This function reads and writes no table.
--
-- Every change of a stored movement's status is decided here, except in the fast paths of finish_attempt and
-- apply_webhook. Tests check that they give the same results.
CREATE OR REPLACE FUNCTION payments.decide_transition(p_attempt payments.movements, p_evidence payments.evidence, p_now timestamptz)
RETURNS payments.movements
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_state text := coalesce(p_attempt.failure_kind, p_attempt.status);
    v_next  text;
    v_row   payments.movements := p_attempt;
BEGIN
    IF v_state = 'returned' AND p_attempt.origin = 'legacy' AND p_attempt.kind = 'refund' AND p_evidence.source = 'query'
        AND p_evidence.result IN ('pending', 'succeeded')
    THEN
        -- This refund is stored as 'returned', which means that the provider accepted it and later reversed it. But
        -- the provider reports it as pending or succeeded. The stored state may be wrong: a legacy row can
        -- hold the failure of an earlier try instead of its own. list_transitions has no way out of
        -- 'returned', so use the transitions from 'refused' instead.
        v_state := 'refused';
    END IF;
    SELECT t.next_state INTO v_next
      FROM payments.list_transitions() AS t
     WHERE p_attempt.kind = ANY (t.kinds) AND v_state = ANY (t.states) AND t.evidence = p_evidence.result;
    IF NOT FOUND THEN
        RETURN p_attempt;
    END IF;

    v_row.failure_kind := CASE WHEN v_next IN ('unsent', 'refused', 'closed', 'returned') THEN v_next END;
    v_row.status := CASE WHEN v_row.failure_kind IS NULL THEN v_next ELSE 'failed' END;
    v_row.updated_at := p_now;
    IF v_next IN ('pending', 'succeeded') OR p_evidence.result = 'resent' OR p_attempt.kind = 'dispute' THEN
        v_row.failure_code := NULL;
        v_row.failure_message := NULL;
    ELSIF p_evidence.code IS NOT NULL OR v_next IN ('refused', 'closed', 'returned') THEN
        v_row.failure_code := p_evidence.code;
        v_row.failure_message := p_evidence.message;
    END IF;
    IF p_attempt.failure_message = '' THEN -- An erased attempt takes no further message.
        v_row.failure_message := '';
    END IF;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.decide_transition(payments.movements, payments.evidence, timestamptz) IS
'Internal: returns the attempt after p_evidence.result, unchanged if the transition table has no row for it.';
