-- Finds a month that was signed off without stored figures, and stores its current figures. Later changes to the month
-- can then be detected. The column figures_at shows that the figures date from after the sign-off. Computing them
-- reads all of the month's lines, so a call handles only one month.
CREATE OR REPLACE FUNCTION payments.statement_backfill_figures()
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET jit = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_signoff payments.statement_signoffs;
    v_figures jsonb;
BEGIN
    SELECT * INTO v_signoff
      FROM payments.statement_signoffs AS s
     WHERE s.signed_off AND s.figures IS NULL
       AND NOT EXISTS (SELECT 1 FROM payments.statement_signoffs AS later
                        WHERE later.month = s.month AND later.provider = s.provider AND later.account = s.account AND later.step > s.step)
     ORDER BY s.month DESC LIMIT 1;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    v_figures := payments.statement_capture_figures(p_provider => v_signoff.provider, p_account => v_signoff.account, p_month => v_signoff.month);
    UPDATE payments.statement_signoffs AS s
       SET figures = v_figures, figures_at = v_now
     WHERE s.month = v_signoff.month AND s.provider = v_signoff.provider AND s.account = v_signoff.account AND s.step = v_signoff.step
       AND s.figures IS NULL;
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.statement_backfill_figures IS
'Internal: stores the figures of one signed month that has none. False: no such month is left.';
