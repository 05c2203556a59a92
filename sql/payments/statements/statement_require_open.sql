-- Raises an error if one of p_days is in a month that is signed off. The error rolls back the caller's whole change.
CREATE OR REPLACE FUNCTION payments.statement_require_open(p_provider text, p_account text, p_days date[])
RETURNS void
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_month text;
BEGIN
    SELECT to_char(min(m.month), 'YYYY-MM') INTO v_month
      FROM (SELECT DISTINCT d.day - extract(day FROM d.day)::int + 1 FROM unnest(p_days) AS d (day)) AS m (month)
     WHERE payments.statement_is_signed(p_provider => p_provider, p_account => p_account, p_day => m.month);
    IF v_month IS NOT NULL THEN
        RAISE EXCEPTION 'the statements of % are signed off: reopen the month first', v_month
            USING ERRCODE = 'lock_not_available', TABLE = 'statement_signoffs', DETAIL = v_month;
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.statement_require_open IS
'Internal: raises lock_not_available, with the month as its detail, if one of p_days is in a month that is signed off.';
