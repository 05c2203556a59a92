-- Counts the statements that nobody has read in time.
CREATE OR REPLACE FUNCTION payments.statement_overdue()
RETURNS bigint
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    -- Its day ended a day ago or earlier, wherever its provider counts days.
    v_last date := (clock_timestamp() AT TIME ZONE 'UTC')::date - 2;
BEGIN
    RETURN (SELECT count(*)
              FROM (SELECT DISTINCT s.provider, s.funds FROM payments.statements AS s WHERE s.day >= v_last - 30) AS k,
                   LATERAL payments.statement_due(p_provider => k.provider, p_funds => k.funds, p_last => v_last));
END;
$function$;

COMMENT ON FUNCTION payments.statement_overdue() IS
'How many statements of the last two weeks should have been read a day ago and were not, of the kinds that were read in the last month.
For a metric.';
