-- Computes an attempt's stalled_since and rechecks after payonce has queried its status or tried to close it. This
-- function reads and writes no table.
--
-- An attempt is stalled if the query gave no result, or if it is a charge that has expired but is still payable at the
-- provider.
--
-- An attempt that has already succeeded or failed may be queried a few more times. `rechecks` is the number of such
-- queries left. A query that gave no result does not lower that number.
CREATE OR REPLACE FUNCTION payments.decide_check(
    p_attempt   payments.movements,
    p_evidence  payments.evidence,
    p_scheduled boolean,
    p_now       timestamptz
)
RETURNS payments.movements
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_give_up CONSTANT interval := interval '30 days'; -- Rechecks end once the attempt has been stalled for this long.
    v_row     payments.movements := p_attempt;
BEGIN
    IF p_evidence.result = 'unknown' AND p_evidence.mismatch IS NOT TRUE
        OR v_row.kind = 'charge' AND v_row.status = 'pending' AND NOT v_row.debiting AND payments.closes_at(p_order => NULL, p_charge => v_row) <= p_now
    THEN
        v_row.stalled_since := coalesce(v_row.stalled_since, p_now);
    ELSE
        v_row.stalled_since := NULL;
    END IF;
    IF v_row.stalled_since < p_now - c_give_up THEN
        v_row.rechecks := 0;
    -- A query by the reconciler (p_scheduled) normally lowers `rechecks`, the number of queries left. The reconciler
    -- moved due_at into the future before this query. If somebody requested another query meanwhile, due_at is in the
    -- past again. Leave `rechecks` unchanged in that case, so that the requested query is made.
    ELSIF v_row.stalled_since IS NULL AND p_scheduled AND v_row.due_at > p_now THEN
        v_row.rechecks := greatest(v_row.rechecks - 1, 0);
    END IF;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.decide_check(payments.movements, payments.evidence, boolean, timestamptz) IS
'Internal: the attempt with stalled_since and rechecks as they are after a status query or close. p_scheduled: the reconciler made it.';
