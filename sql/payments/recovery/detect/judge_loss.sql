-- Records an operator's declaration that no commits were lost, and ends the recovery window. The window gets the
-- verdict 'harmless', with two exceptions:
--   - If the database has evidence of a loss, the verdict names that evidence.
--   - Otherwise, if the window opened while an earlier one was still open, the verdict is 'took_over'.
--
-- The verdict 'harmless' can be overturned: check_in, adopt_charge and link_lost_retries overwrite it if they later
-- find proof of a loss.
--
-- Locks: the row of guard.continuity, then the recovery windows.
CREATE OR REPLACE FUNCTION payments.judge_loss(p_adopted boolean DEFAULT NULL)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
DECLARE
    v_adopted boolean := p_adopted;
    v_window  payments.recovery;
    v_verdict text;
BEGIN
    PERFORM payments.get_recovery();
    PERFORM 1 FROM guard.continuity AS c WHERE c.only_row FOR UPDATE;
    v_window := payments.get_recovery();
    IF v_window.awaited IS NOT NULL THEN
        PERFORM payments.decide_recovery(p_overdue => v_window.detected_at);
    END IF;
    IF v_adopted IS NULL THEN
        SELECT payments.has_adopted(p_since => min(r.since)) INTO v_adopted
          FROM payments.list_recoveries() AS r
         WHERE r.ended_at IS NULL OR r.ended_at = r.narrowed_at;
    END IF;

    UPDATE payments.recoveries AS r
       SET verdict = CASE
               WHEN r.verdict IS NOT NULL THEN r.verdict
               WHEN v_adopted THEN 'adopted'
               WHEN EXISTS (SELECT 1 FROM payments.recoveries AS e WHERE e.detected_at < r.detected_at AND e.ended_at = r.detected_at) THEN 'took_over'
               ELSE 'harmless' END
     WHERE r.ended_at IS NULL
    RETURNING r.verdict INTO v_verdict;
    -- On Citus, run this function on the workers too, because each has its own recovery window. Return 'harmless' only
    -- if all verdicts are 'harmless'.
    SELECT v.verdict INTO v_verdict
      FROM (SELECT v_verdict
            UNION ALL
            SELECT w.w FROM payments.run_on_workers(p_query => format('SELECT payments.judge_loss(%L)', v_adopted), p_all => true) AS w) AS v (verdict)
     WHERE v.verdict <> ''
     ORDER BY v.verdict = 'harmless'
     LIMIT 1;
    PERFORM payments.end_recovery();
    RETURN v_verdict;
END;
$function$;

COMMENT ON FUNCTION payments.judge_loss(boolean) IS
'For operators: ends the recovery window, and returns its verdict; null if none was open. Only a Citus coordinator passes p_adopted.
  harmless       refunds go on as if there had been no failover.
  missed_commit  a server has found one of its commits missing.
  adopted        a provider has reported a payment or refund that the database did not have.
  took_over      the window continued an earlier one, which was never judged.';
