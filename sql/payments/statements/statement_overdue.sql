-- Counts the statements that were not imported in time.
CREATE OR REPLACE FUNCTION payments.statement_overdue()
RETURNS bigint
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
DECLARE
    -- v_last is the latest day whose statement can be overdue. It ended at least a day ago in every provider's time
    -- zone.
    v_last date := (clock_timestamp() AT TIME ZONE 'UTC')::date - 2;
BEGIN
    IF payments.get_node_role() = 'worker' THEN -- statements are on the coordinator
        RETURN 0::bigint;
    END IF;
    RETURN (SELECT count(*)
              FROM (SELECT array_agg(k.provider), array_agg(k.account), array_agg(k.funds), array_agg(v_last)
                      FROM (SELECT DISTINCT s.provider, s.account, s.funds FROM payments.statements AS s WHERE s.day >= v_last - 30) AS k
                   ) AS a (providers, accounts, funds, last),
                   payments.statement_list_due(p_providers => a.providers, p_accounts => a.accounts, p_funds => a.funds, p_last => a.last));
END;
$function$;

COMMENT ON FUNCTION payments.statement_overdue IS
'For a metric: how many statements of the last two weeks are a day late, of the kinds that were imported in the last month.';
