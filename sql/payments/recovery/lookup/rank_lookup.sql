-- Returns the due_at of an order's first look-up. The queue is ordered by due_at alone, so the priority is encoded as a
-- time far in the past. The priorities are, from the highest:
--   waiting  A request is blocked until the look-up is done.
--   named    A request, an operator or the reconciler has asked about the order.
--   swept    The sweep of track_recovery found the order. The most recently used of these orders come first.
-- If a background look-up has to be repeated, the order's due_at is a real time, which sorts after all of these.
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
