-- Finds the orders that a key charged or refunded.
CREATE OR REPLACE FUNCTION payments.operator_orders_of(p_scope text, p_key text)
RETURNS SETOF text
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_pages CONSTANT int := 250;
    c_cases CONSTANT int := 5000;
    v_ids   text[];
    v_parts text[] := string_to_array(p_key, ':');
    v_from  tid := format('(%s,0)', greatest(
        pg_relation_size('payments.journal') / current_setting('block_size')::int - c_pages, 0))::tid;
BEGIN
    IF p_scope <> 'webhook' AND NOT starts_with(p_key, chr(167)) THEN -- see apply_webhook
        v_ids := ARRAY(SELECT payments.operator_begun_by(p_keys => ARRAY[p_key], p_scope => p_scope));
        RETURN QUERY
        SELECT DISTINCT m.order_id FROM payments.movements AS m
         WHERE m.merchant = p_scope AND v_ids <> '{}' AND m.movement_id = ANY (v_ids);
        RETURN;
    END IF;
    RETURN QUERY
    SELECT k.response_headers ->> 'order_id'
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = p_key AND k.response_headers ->> 'order_id' IS NOT NULL;
    IF FOUND THEN
        RETURN;
    END IF;
    -- At this point, p_key is the key of a provider webhook, and the key's row has been purged or names no order. Most
    -- such keys contain a payment's reference or trade_no, which leads to the order. Some keys contain neither, so
    -- also scan the newest journal entries and cases. The journal is append-only, so its newest entries are at the end
    -- of the table.
    IF payments.get_node_role() = 'single' THEN -- On Citus, the journal's shards have no common end to scan.
        v_ids := ARRAY(SELECT j.order_id FROM payments.journal AS j WHERE j.ctid >= v_from AND j.event = 'notified' AND j.detail ->> 'key' = p_key);
    END IF;
    RETURN QUERY
    SELECT j.order_id
      FROM payments.movements AS m
      JOIN payments.journal AS j ON j.merchant = m.merchant AND j.order_id = m.order_id AND j.event = 'notified' AND j.detail ->> 'key' = p_key
     WHERE m.movement_id IN (
           SELECT t.movement_id FROM payments.movements AS t WHERE t.trade_no COLLATE "C" = ANY (v_parts)
           UNION ALL
           SELECT c.movement_id FROM payments.movements AS c WHERE c.number = ANY (v_parts) AND c.kind = 'charge' AND c.number IS NOT NULL)
    UNION
    SELECT unnest(v_ids)
    UNION
    SELECT n.order_id
      FROM (SELECT s.order_id, s.event_key FROM payments.cases AS s ORDER BY s.case_id DESC LIMIT c_cases) AS n
     WHERE n.event_key = p_key;
END;
$function$;

COMMENT ON FUNCTION payments.operator_orders_of(text, text) IS
'For operators: the orders that were charged or refunded with a key, or that a provider webhook was about. A key that is purged is found
while its charge or refund is among the newest 5,000; that of a notification always where it has a number of the payment in it, else
while the notification is in the newest 2 MB of the journal (not on Citus).';
