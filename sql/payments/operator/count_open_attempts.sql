-- Counts unresolved charges and refunds by provider account.
CREATE OR REPLACE FUNCTION payments.count_open_attempts()
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $function$
BEGIN
    RETURN (SELECT coalesce(jsonb_agg(to_jsonb(n.*) ORDER BY n.merchant, n.provider), '[]')
              FROM (SELECT m.merchant, m.account, m.provider, count(*) AS count
                      FROM payments.movements AS m
                     WHERE m.due_at IS NOT NULL AND m.status IN ('processing', 'pending', 'in_doubt')
                     GROUP BY m.merchant, m.account, m.provider) AS n);
END;
$function$;

COMMENT ON FUNCTION payments.count_open_attempts() IS
'The number of unresolved charges and refunds for each merchant, account and provider, as a JSON array.';
