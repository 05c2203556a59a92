-- Returns true if payonce knows of no payment or refund on p_day. Some providers give the same response for a day
-- without transactions as for a statement that is not ready yet. The caller uses this function to tell the two apart.
CREATE OR REPLACE FUNCTION payments.statement_is_quiet(p_provider text, p_account text, p_zone text, p_day date)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
BEGIN
    IF EXISTS (SELECT 1 FROM payments.statement_lines AS l
                WHERE l.day = p_day AND l.provider = p_provider AND l.account = p_account AND l.in_force AND l.kind IN ('payment', 'refund')) THEN
        RETURN false;
    END IF;
    RETURN NOT EXISTS (SELECT 1 FROM payments.statement_unlisted(
        p_provider => p_provider, p_account => p_account, p_zone => p_zone, p_first => p_day, p_last => p_day));
END;
$function$;

COMMENT ON FUNCTION payments.statement_is_quiet IS
'Whether payonce knows of no payment or refund of an account on a day.';
