-- Counts the unresolved attempts at each provider that this server is not configured for (not in p_providers). The
-- server cannot query those attempts. An attempt that has a final status and is waiting for a recheck counts as
-- resolved.
CREATE OR REPLACE FUNCTION payments.unasked(p_providers text[])
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
BEGIN
    RETURN (
        SELECT coalesce(jsonb_object_agg(n.provider, n.number), '{}')
          FROM (SELECT m.provider, count(*) AS number
                  FROM payments.movements AS m
                 WHERE m.due_at IS NOT NULL AND m.rechecks = 0 AND m.provider <> ALL (p_providers)
                 GROUP BY m.provider) AS n);
END;
$function$;

COMMENT ON FUNCTION payments.unasked(text[]) IS
'How many charges and refunds have no result yet at each provider that is not one of p_providers.';
