-- Estimates the time zone offset of a statement file that does not name its zone. A payment happens between its
-- charge's created_at and updated_at. So if the file dates a typical payment two hours after updated_at, the file's
-- times are about two hours ahead.
CREATE OR REPLACE FUNCTION payments.statement_estimate_offset(p_provider text, p_account text, p_trade_no text[], p_at timestamptz[])
RETURNS bigint
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    v_offsets interval[];
BEGIN
    v_offsets := ARRAY(
        SELECT p_at[array_position(p_trade_no, m.trade_no)] - least(greatest(p_at[array_position(p_trade_no, m.trade_no)], m.created_at), m.updated_at)
          FROM payments.movements AS m
         WHERE m.trade_no COLLATE "C" = ANY (p_trade_no) AND m.provider = p_provider AND m.account = p_account AND m.kind = 'charge'
           AND m.status = 'succeeded');
    RETURN (SELECT coalesce(extract(epoch FROM percentile_disc(0.5) WITHIN GROUP (ORDER BY o.o)), 0)::bigint FROM unnest(v_offsets) AS o (o));
END;
$function$;

COMMENT ON FUNCTION payments.statement_estimate_offset IS
'By how many seconds the times p_at of the payments p_trade_no are ahead of payonce''s: the median, or 0 if it knows none of them.';
