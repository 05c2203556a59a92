-- Returns the start of the 15-minute period that contains p_at. Time zone offsets are multiples of 15 minutes, so a
-- local day consists of whole periods.
CREATE OR REPLACE FUNCTION payments.period_of(p_at timestamptz)
RETURNS timestamptz
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN date_bin(interval '15 minutes', p_at, timestamptz '2000-01-01 00:00+00');
END;
$function$;

COMMENT ON FUNCTION payments.period_of(timestamptz) IS 'Internal: the start of the period of payments.summaries that contains p_at.';
