-- Lists what a recovery could not check yet: the providers' unread event lists, and the orders whose look-up failed.
-- This function writes nothing. On Citus, it collects the unread lists from all workers, because each tracks its own.
CREATE OR REPLACE FUNCTION payments.list_outstanding()
RETURNS TABLE (merchant text, provider text, orders bigint, error text)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    c_lists CONSTANT text := $query$
        SELECT coalesce(jsonb_agg(l), '[]') FROM payments.recovery_lists AS l JOIN payments.recoveries AS r USING (detected_at)
         WHERE r.ended_at IS NULL AND r.awaited IS NULL AND NOT l.is_read$query$;
    v_local jsonb;
BEGIN
    EXECUTE c_lists INTO v_local;
    RETURN QUERY
    SELECT l.account, l.provider, 0::bigint, max(l.error)
      FROM (SELECT v_local UNION ALL SELECT w.w::jsonb FROM payments.run_on_workers(p_query => c_lists) AS w) AS n (lists),
           jsonb_to_recordset(n.lists) AS l (account text, provider text, error text)
     GROUP BY 1, 2 ORDER BY 1, 2;
    RETURN QUERY
    SELECT l.merchant::text, array_to_string(l.unchecked, ', '), count(*), (array_agg(l.error ORDER BY l.due_at DESC))[1]
      FROM payments.order_lookups AS l
     WHERE l.due_at IS NOT NULL AND l.error IS NOT NULL AND l.unchecked IS NOT NULL
     GROUP BY l.merchant, l.unchecked ORDER BY 1, 2;
END;
$function$;

COMMENT ON FUNCTION payments.list_outstanding() IS
'What recovery could not do yet. With orders = 0, a row is an unread event list, and an empty merchant is the shared account. Otherwise it
counts the orders whose look-up has failed at these providers.';
