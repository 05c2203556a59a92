-- Counts the attempts that a server cannot resolve, because they need a status query at a provider that is not among
-- its configured providers (p_providers). Attempts that already have a final status and only wait for a recheck are
-- not counted.
CREATE OR REPLACE FUNCTION payments.unasked(p_providers text[])
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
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
