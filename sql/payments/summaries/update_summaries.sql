-- Does one batch of the background work behind the console's figures and search.
--
-- The figures are counted per 15-minute period. To stay fast, a new charge does not update the figures. Instead, this
-- function finds the periods to recount in three ways:
--   - It recounts the periods that cover the last five minutes (c_settling).
--   - It recounts the periods in late_changes. write_journal adds a row there when an attempt older than two minutes
--     changes. Two minutes is well below c_settling, to allow for a slow commit or a clock that is behind.
--   - It recounts each period that has an attempt in the status processing, because the fast path of finish_attempt
--     adds nothing to late_changes.
--
-- Locks: an advisory lock, then the installation's row. If another session holds the advisory lock, the call returns
-- at once.
CREATE OR REPLACE FUNCTION payments.update_summaries(p_unless_within interval DEFAULT '0', p_batch int DEFAULT 1000)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    c_settling CONSTANT interval := interval '5 minutes';
    c_period   CONSTANT interval := interval '15 minutes';
    -- The rows of the last few seconds are read again by the next call, because some of them may not be committed yet.
    c_overlap  CONSTANT interval := interval '5 seconds';
    c_budget   CONSTANT interval := interval '1 second';
    v_now      timestamptz := clock_timestamp();
    v_state    payments.installation;
    v_batch    jsonb;
    v_settled  timestamptz;
    v_indexed  timestamptz;
    v_period   timestamptz;
    v_waiting  timestamptz;
    v_more     boolean;
    v_counted  boolean := false;
BEGIN
    IF payments.get_node_role() = 'worker' OR NOT pg_try_advisory_xact_lock(9628173550095225) THEN
        RETURN false;
    END IF;
    SELECT * INTO STRICT v_state FROM payments.installation AS i WHERE i.only_row;
    IF v_state.summarized_at > v_now - p_unless_within AND v_state.summarized_at <= v_now THEN
        RETURN false;
    END IF;

    v_state.settled_until := least(coalesce(v_state.settled_until, '1970-01-01 00:00+00'), v_now - c_settling);
    v_batch := payments.list_started(p_from => v_state.settled_until, p_until => v_now - c_settling, p_batch => p_batch);
    v_settled := (v_batch ->> 'until')::timestamptz;
    PERFORM payments.add_search_terms(p_rows => v_batch -> 'rows');
    PERFORM payments.count_periods(p_from => payments.period_of(p_at => v_state.settled_until), p_until => payments.period_of(p_at => v_settled));

    v_batch := payments.list_started(p_from => least(greatest(v_state.indexed_until, v_now - c_settling), v_now - c_overlap),
                                     p_until => v_now + c_overlap, p_batch => p_batch);
    v_indexed := least((v_batch ->> 'until')::timestamptz, v_now - c_overlap);
    PERFORM payments.add_search_terms(p_rows => v_batch -> 'rows');
    v_more := v_settled < v_now - c_settling OR v_indexed < v_now - c_overlap;

    IF NOT v_more THEN
        -- The period that has waited longest goes first. Periods that do not fit in c_budget wait for the next round.
        v_state.summarized_at := v_now;
        FOR v_period, v_waiting IN
            SELECT c.period, min(c.changed_at) FROM payments.late_changes AS c WHERE c.period > '-infinity' GROUP BY c.period ORDER BY 2
        LOOP
            IF v_counted AND clock_timestamp() > v_now + c_budget THEN
                v_state.summarized_at := least(v_waiting, v_now);
                EXIT;
            END IF;
            PERFORM payments.apply_late_changes(p_period => v_period);
            v_counted := true;
        END LOOP;
        v_period := payments.period_of(p_at => v_settled);
        PERFORM payments.count_periods(p_from => v_period, p_until => payments.period_of(p_at => v_now + c_settling) + c_period);
        FOREACH v_period IN ARRAY ARRAY(SELECT DISTINCT s.period FROM payments.summaries AS s WHERE s.status = 'processing' AND s.period < v_period) LOOP
            PERFORM payments.count_periods(p_from => v_period, p_until => v_period + c_period);
        END LOOP;
    END IF;
    UPDATE payments.installation AS i SET settled_until = v_settled, indexed_until = v_indexed, summarized_at = v_state.summarized_at WHERE i.only_row;
    RETURN v_more;
END;
$function$;

COMMENT ON FUNCTION payments.update_summaries(interval, int) IS
'Updates the console''s figures and search terms. True: more is left, so call it again. It does nothing on a Citus worker, while another
call runs, or if one finished the work within p_unless_within.';
