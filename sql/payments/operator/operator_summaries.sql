-- Returns daily totals of charges and refunds. It adds up the 15-minute totals in payments.summaries, so its cost does
-- not grow with the number of orders.
CREATE OR REPLACE FUNCTION payments.operator_summaries(p_bounds timestamptz[], p_merchant text DEFAULT NULL)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET jit = off
AS $function$
BEGIN
    RETURN jsonb_build_object(
        'as_of', (SELECT i.summarized_at FROM payments.installation AS i WHERE i.only_row),
        'rows', (SELECT coalesce(jsonb_agg(to_jsonb(d.*)), '[]')
                   FROM (SELECT width_bucket(s.period, p_bounds) - 1 AS day, s.kind, s.provider, s.currency, s.status, s.failure_code,
                                sum(s.attempts) AS attempts, least(sum(s.amount), 9223372036854775807) AS amount
                           FROM payments.summaries AS s
                          WHERE s.merchant = coalesce(p_merchant, '') AND s.period >= p_bounds[1] AND s.period < p_bounds[cardinality(p_bounds)]
                          GROUP BY 1, 2, 3, 4, 5, 6) AS d));
END;
$function$;

COMMENT ON FUNCTION payments.operator_summaries(timestamptz[], text) IS
'For operators: "rows" counts the charges and refunds that started between neighboring p_bounds, which ascend; day numbers those spans
from 0. A null p_merchant means all merchants. "as_of" is the time up to which they have all changes; null until they are first complete.';
