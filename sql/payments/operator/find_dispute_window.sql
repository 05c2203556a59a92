-- Limits how far back one page of disputed orders or charges looks. A dispute is younger than its order and its
-- charge, so the disputes since a time lead to all disputed orders and charges since that time.
CREATE OR REPLACE FUNCTION payments.find_dispute_window(p_from timestamptz, p_until timestamptz)
RETURNS timestamptz
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN (SELECT date_trunc('second', m.created_at) FROM payments.movements AS m
             WHERE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
               AND m.kind COLLATE "C" = 'dispute'
               AND m.created_at >= coalesce(p_from, '-infinity') + interval '1 second'
               AND m.created_at < coalesce(p_until, 'infinity') - interval '1 second'
             ORDER BY m.created_at DESC OFFSET 1000 LIMIT 1);
END;
$function$;

COMMENT ON FUNCTION payments.find_dispute_window(timestamptz, timestamptz) IS
'Internal: a time between p_from and p_until after which there are more than 1,000 disputes; null if there is none.';
