-- Reports whether a day is in a month that is signed off.
CREATE OR REPLACE FUNCTION payments.statement_is_signed(p_provider text, p_account text, p_day date)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    RETURN (SELECT s.signed_off FROM payments.statement_signoffs AS s
             WHERE s.month = p_day - extract(day FROM p_day)::int + 1 AND s.provider = p_provider
               AND s.account = p_account
             ORDER BY s.step DESC LIMIT 1) IS TRUE;
END;
$function$;

COMMENT ON FUNCTION payments.statement_is_signed(text, text, date) IS
'Internal: whether an account''s statements of this day are locked.';
