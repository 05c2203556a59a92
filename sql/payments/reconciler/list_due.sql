-- Lists the attempts that the reconciler has to work on: those at the given providers whose due_at has passed. It takes
-- no lock, because claim_due_movement checks each again. Reconciler.Run in Go polls about once a second.
--
-- An attempt is first due 5 seconds after a new charge starts (start_charge, add_charge), one lease after a client's
-- refund starts or an attempt is taken over (add_refund, resume_movement), at once for an automatic refund, and at
-- its turn for a queued one (queue_refund).
-- After that, schedule_query plans due_at from the number of claims so far, which a change of status does not reset:
--   processing, in_doubt  The wait doubles from 2 seconds up to 1 hour. One query falls just after the in-flight window ends.
--   pending refund        The wait doubles from 1 minute up to 1 day.
--   pending charge        The wait grows by half from 5 seconds up to 1 day. It is cut short when the charge should close,
--                         and the close is then repeated until it succeeds. The wait is 4 seconds for a debit in progress that
--                         expires within 2 minutes, and for a direct debit in the 2 minutes after it has expired.
--   succeeded, failed     There is no query, unless needs_rechecks asks for three: after waits of 10 minutes, 2 hours and 1 day.
-- A failed query uses up no recheck. Unless the attempt is in doubt, it is repeated after as long as queries have been
-- failing, at least 1 minute, if that is sooner. Rechecks are dropped after 30 days of failed queries (decide_check).
-- A provider's Retry-After postpones the next planned query (apply_evidence), but not one that is requested as follows.
-- request_status_query makes an attempt due at once, even a final one, unless it is processing or an external charge.
-- cancel_order and credit_payment do the same for an order's pending charges, and operator_ask for an attempt that has a
-- query planned. claim_due_movement postpones an attempt whose key is still leased, and a pending one whose order awaits
-- its look-up after lost commits. Otherwise it decides whether to query the attempt, close it, or send it if it is a refund.
--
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
-- @plpgsql_check_options: performance_warnings = off, security_warnings = off, extra_warnings = off
DECLARE
    v_now timestamptz := clock_timestamp();
BEGIN
    RETURN QUERY EXECUTE format($query$
        SELECT m.merchant, m.order_id, m.movement_id FROM %s AS m
         WHERE m.due_at <= $1 AND m.provider = ANY ($2) AND ($3 IS NULL OR $3 IN (m.movement_id, m.retry_of)) AND ($4 IS NULL OR m.merchant = $4)
         ORDER BY CASE WHEN m.kind <> 'charge' OR m.status <> 'pending' OR m.debiting THEN 0 WHEN m.payable_until <= $1 THEN 1 ELSE 2 END, m.due_at
         LIMIT $5
    $query$, payments.build_node_source(p_table => 'payments.movements', p_node => p_node)) USING v_now, p_providers, p_movement_id, p_merchant, p_batch;
END;
$function$;

COMMENT ON FUNCTION payments.list_due(text[], text, int, text, text) IS
'Names at most p_batch charges and refunds at the given providers that a reconciler has to take, or the one with p_movement_id.
p_node is from list_nodes.';
