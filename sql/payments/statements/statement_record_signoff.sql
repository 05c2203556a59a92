-- Signs off a month and stores its figures, or reopens the month. The caller must hold the import lock. Before a
-- sign-off, it must also check under that lock that the month is reconciled.
CREATE OR REPLACE FUNCTION payments.statement_record_signoff(
    p_provider   text,
    p_account    text,
    p_month      date,
    p_signed_off boolean,
    p_actor      text,
    p_reason     text
)
RETURNS boolean
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_month date := p_month - extract(day FROM p_month)::int + 1;
    v_last  payments.statement_signoffs;
    v_now   timestamptz := clock_timestamp();
BEGIN
    SELECT * INTO v_last
      FROM payments.statement_signoffs AS s
     WHERE s.month = v_month AND s.provider = p_provider AND s.account = p_account
     ORDER BY s.step DESC LIMIT 1;
    IF coalesce(v_last.signed_off, false) = p_signed_off THEN
        RETURN false;
    END IF;
    INSERT INTO payments.statement_signoffs (month, provider, account, step, signed_off, actor, reason, at, figures_at, figures)
    VALUES (v_month, p_provider, p_account, coalesce(v_last.step, 0) + 1, p_signed_off, p_actor, p_reason, v_now, CASE WHEN p_signed_off THEN v_now END,
            CASE WHEN p_signed_off THEN payments.statement_capture_figures(p_provider => p_provider, p_account => p_account, p_month => v_month) END);
    RETURN true;
END;
$function$;

COMMENT ON FUNCTION payments.statement_record_signoff IS
'For operators: records that p_actor signs off or reopens a month of an account. Returns false if it already is in that state.';
