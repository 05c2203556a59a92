-- Lists the disputed charges. If a provider sends no dispute webhooks, a chargeback appears only in the provider's
-- statement, and reconciliation opens a case for it. This function therefore reads those cases too.
CREATE OR REPLACE FUNCTION payments.list_disputed_charges(p_order_ids text[] DEFAULT NULL, p_since timestamptz DEFAULT NULL)
RETURNS TABLE (
    merchant  text,
    order_id  text,
    charge_id text,
    dispute   text
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_hashjoin = off
SET enable_mergejoin = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
BEGIN
    RETURN QUERY
    SELECT DISTINCT ON (d.merchant, d.order_id, d.charge_id) d.merchant::text, d.order_id::text, d.charge_id::text, (ARRAY['open', 'lost', 'reported', 'won'])[d.rank]
      FROM (SELECT m.merchant, m.order_id, m.of_id, CASE m.status WHEN 'succeeded' THEN 2 WHEN 'failed' THEN 4 ELSE 1 END
              FROM payments.movements AS m
             WHERE CASE WHEN p_order_ids IS NOT NULL
                        THEN m.order_id = ANY (p_order_ids) AND (m.kind = 'dispute') IS TRUE
                        ELSE m.kind <> 'charge' AND m.kind COLLATE "C" = 'dispute'
                             AND m.created_at >= coalesce(p_since, '-infinity') END
            UNION ALL
            SELECT m.merchant, m.order_id, m.movement_id, 3
              FROM payments.cases AS c
              JOIN payments.movements AS m ON m.merchant = c.merchant AND m.order_id = c.order_id AND m.kind = 'charge' AND m.status = 'succeeded'
             WHERE c.kind = 'disputed' AND (p_order_ids IS NULL OR c.order_id = ANY (p_order_ids))
               AND (c.resolved_at IS NULL OR c.resolved_by IS NOT NULL) AND starts_with(c.detail ->> 'amount', '-')
               AND (m.trade_no = c.detail ->> 'trade_no' OR m.number = c.detail ->> 'number')) AS d (merchant, order_id, charge_id, rank)
     ORDER BY d.merchant, d.order_id, d.charge_id, d.rank;
END;
$function$;

COMMENT ON FUNCTION payments.list_disputed_charges(text[], timestamptz) IS
'Internal: the disputed charges of p_order_ids, or of all orders. dispute is open, lost, won, or reported if only a statement has
it. Disputes older than p_since may be left out.';
