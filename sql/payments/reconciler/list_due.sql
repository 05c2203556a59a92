-- Lists the attempts that the reconciler has to query. It takes no lock, because claim_due_movement checks each again.
-- At a peak more is due than a provider's rate limit allows, so money that may be moving goes first,
-- then expired charges, which hold stock, then charges that only wait for their buyer.
CREATE OR REPLACE FUNCTION payments.list_due(
    p_providers   text[],
    p_movement_id text DEFAULT NULL,
    p_batch       int DEFAULT 20,
    p_merchant    text DEFAULT NULL,
    p_node        text DEFAULT ''
)
RETURNS TABLE (
    merchant    text,
    order_id    text,
    movement_id text
)
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    IF p_node <> '' THEN
        RETURN QUERY EXECUTE format($query$
            SELECT m.merchant, m.order_id, m.movement_id FROM %s AS m
             WHERE m.due_at <= $1 AND m.provider = ANY ($2) AND ($3 IS NULL OR $3 IN (m.movement_id, m.retry_of)) AND ($4 IS NULL OR m.merchant = $4)
             ORDER BY CASE WHEN m.kind <> 'charge' OR m.status <> 'pending' OR m.debiting THEN 0 WHEN m.payable_until <= $1 THEN 1 ELSE 2 END, m.due_at
             LIMIT $5
        $query$, payments.build_node_source(p_table => 'payments.movements', p_node => p_node)) USING v_now, p_providers, p_movement_id, p_merchant, p_batch;
        RETURN;
    END IF;
    RETURN QUERY
    SELECT m.merchant, m.order_id, m.movement_id
      FROM payments.movements AS m
     WHERE m.due_at <= v_now AND m.provider = ANY (p_providers)
       AND (p_movement_id IS NULL OR p_movement_id IN (m.movement_id, m.retry_of))
       AND (p_merchant IS NULL OR m.merchant = p_merchant)
     ORDER BY CASE WHEN m.kind <> 'charge' OR m.status <> 'pending' OR m.debiting THEN 0 WHEN m.payable_until <= v_now THEN 1 ELSE 2 END, m.due_at
     LIMIT p_batch;
END;
$function$;

COMMENT ON FUNCTION payments.list_due(text[], text, int, text, text) IS
'Names at most p_batch charges and refunds at the given providers that a reconciler has to take, or the one with p_movement_id.
p_node is from list_nodes.';
