-- Tells whether a file that somebody gave has a day in full. A settlement has a few
-- payments of earlier days too, and there may be several files for one day.
CREATE OR REPLACE FUNCTION payments.statement_covers(p_provider text, p_zone text, p_day date)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_begins timestamptz := p_day::timestamp AT TIME ZONE p_zone;
    v_ends   timestamptz := (p_day + 1)::timestamp AT TIME ZONE p_zone;
    v_there  bigint;
    v_here   bigint;
BEGIN
    SELECT count(*) INTO v_there
      FROM payments.statement_lines AS l
     WHERE l.day = p_day AND l.provider = p_provider AND l.kind = 'payment' AND l.known IS NOT NULL AND l.amount <> 0;
    SELECT count(*) INTO v_here
      FROM payments.movements AS m
     WHERE m.created_at >= v_begins AND m.created_at < v_ends AND m.updated_at < v_ends
       AND m.provider = p_provider AND m.kind = 'charge' AND m.status = 'succeeded';
    RETURN v_there * 2 >= v_here;
END;
$function$;

COMMENT ON FUNCTION payments.statement_covers(text, text, date) IS
'Internal: whether at least half of what payonce has of a day stands in the statements that were read.';
