-- Recomputes what payonce derives from an account's statement lines:
--   - which days have a complete statement;
--   - where the statements differ from payonce's records, and the cases for those differences;
--   - each day's opening and closing balance;
--   - each day's total amounts and fees.
-- If a line was imported in several versions, only the version marked in_force is used. This function changes only
-- provisional movements.
--
-- Locks: as statement_cases, then the attempts that need a status query.
CREATE OR REPLACE FUNCTION payments.statement_reconcile(p_provider text, p_account text, p_days date[])
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_zone    text;
    v_changed date[];
BEGIN
    SELECT i.zone INTO v_zone FROM payments.statement_imports AS i WHERE i.account = p_account AND i.provider = p_provider LIMIT 1;
    DELETE FROM payments.statements AS t WHERE t.provider = p_provider AND t.account = p_account AND t.day = ANY (p_days);
    PERFORM payments.statement_covers(p_provider => p_provider, p_account => p_account, p_zone => v_zone, p_days => p_days);
    PERFORM payments.statement_suspect_loss(p_provider => p_provider, p_account => p_account, p_now => v_now);
    v_changed := payments.statement_settle(p_provider => p_provider, p_account => p_account, p_zone => v_zone, p_now => v_now);
    v_changed := v_changed
        || payments.statement_missing(p_provider => p_provider, p_account => p_account, p_zone => v_zone, p_days => p_days, p_now => v_now);
    v_changed := v_changed || payments.statement_check_funds(p_provider => p_provider, p_account => p_account, p_zone => v_zone, p_days => p_days);
    PERFORM payments.statement_sum(p_provider => p_provider, p_account => p_account, p_days => p_days || v_changed);
    PERFORM payments.statement_cases(p_provider => p_provider, p_account => p_account);
    PERFORM payments.statement_request_queries(p_provider => p_provider, p_account => p_account, p_now => v_now);
END;
$function$;

COMMENT ON FUNCTION payments.statement_reconcile IS
'Internal: reconciles an account after the lines of p_days changed.';
