-- Lists the disputed charges. If a provider sends no dispute webhooks, a chargeback appears only in the provider's
-- statement, which makes it a provisional dispute.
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
      FROM (SELECT m.merchant, m.order_id, m.of_id,
                   CASE WHEN m.kind <> 'dispute' THEN 3 WHEN m.status = 'succeeded' THEN 2
                        WHEN m.status = 'failed' THEN 4 ELSE 1 END
              FROM payments.movements AS m
             WHERE CASE WHEN p_order_ids IS NOT NULL
                        THEN m.order_id = ANY (p_order_ids) AND (m.kind IN ('dispute', 'provisional_dispute')) IS TRUE
                        ELSE (m.kind <> 'charge' OR m.failure_kind IS NOT NULL)
                             AND m.kind COLLATE "C" IN ('dispute', 'provisional_dispute')
                             AND m.created_at >= coalesce(p_since, '-infinity') END) AS d (merchant, order_id, charge_id, rank)
     ORDER BY d.merchant, d.order_id, d.charge_id, d.rank;
END;
$function$;

COMMENT ON FUNCTION payments.list_disputed_charges(text[], timestamptz) IS
'Internal: the disputed charges of p_order_ids, or of all orders. dispute is open, lost, won, or reported if only a statement has
it. Disputes older than p_since may be left out.';
