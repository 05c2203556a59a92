-- Counts the open cases by kind.
CREATE OR REPLACE FUNCTION payments.operator_case_counts(p_merchant text DEFAULT NULL)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_custom_plan
AS $function$
BEGIN
    RETURN (
        SELECT coalesce(jsonb_agg(to_jsonb(k.*) ORDER BY k.count DESC, k.kind), '[]')
          FROM (SELECT c.kind, count(*) AS count
                  FROM payments.cases AS c
                 WHERE c.resolved_at IS NULL AND (p_merchant IS NULL OR c.merchant = p_merchant COLLATE "POSIX")
                 GROUP BY c.kind) AS k);
END;
$function$;

COMMENT ON FUNCTION payments.operator_case_counts(text) IS
'For operators: each kind of open case with its count, as a JSON array, the most frequent first. A null p_merchant means all merchants.';
