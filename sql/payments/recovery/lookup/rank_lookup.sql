-- The queue of look-ups is ordered by due_at alone, so a first try gets a time long past. First come the orders that a request
-- waits for, then those that somebody has named, then the sweep's by how recently they were in use. Retries come last.
CREATE OR REPLACE FUNCTION payments.rank_lookup(p_reason text, p_idle interval DEFAULT '0')
RETURNS timestamptz
LANGUAGE plpgsql
IMMUTABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN to_timestamp((CASE p_reason WHEN 'waiting' THEN 0 WHEN 'named' THEN 1 ELSE 2 END)::float8 + greatest(date_part('epoch', p_idle), 0));
END;
$function$;

COMMENT ON FUNCTION payments.rank_lookup(text, interval) IS
'Internal: due_at for the first try of a look-up. p_reason: waiting, named or swept. p_idle: how long the order had been unused.';
