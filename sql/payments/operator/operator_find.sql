-- Searches by our IDs and references, all of the providers' IDs, and idempotency keys.
--
-- Plans: without a sort, only movements_back can find a refund by its number. movements_apart would read them all.
CREATE OR REPLACE FUNCTION payments.operator_find(p_numbers text[], p_limit int DEFAULT 100)
RETURNS TABLE (
    kind     text,
    id       text,
    order_id text,
    scope    text,
    key      text,
    provider text,
    trade_no text,
    status   text,
    amount   bigint,
    currency text,
    at       timestamptz
)
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_sort = off
SET jit = off
AS $function$
DECLARE
    v_all    text[] := ARRAY(SELECT c.c FROM unnest(p_numbers) AS n, unnest(ARRAY[n.n, lower(n.n), upper(n.n)]) AS c);
    v_ids    text[];
    v_orders text[];
    v_owners jsonb;
    v_others jsonb;
BEGIN
    -- Search by ID first. The search by idempotency key is slower, because movements have no index on the key, so it
    -- runs only if no ID matches.
    v_ids := ARRAY(SELECT s.s FROM unnest(p_numbers) AS n, unnest(payments.operator_spelled(p_text => n.n)) AS s);
    SELECT jsonb_object_agg(p.charge_id, p.provider_id) INTO v_others FROM payments.provider_ids AS p WHERE p.provider_id = ANY (v_all);
    v_ids := v_ids || ARRAY(SELECT jsonb_object_keys(v_others)) || ARRAY(
        (SELECT m.movement_id FROM payments.movements AS m
          WHERE m.number = ANY (v_all) AND m.kind <> 'charge' ORDER BY m.number)
        UNION
        SELECT m.movement_id FROM payments.movements AS m
         WHERE m.number = ANY (v_all) AND m.kind = 'charge' AND m.number IS NOT NULL AND m.number <> m.order_id
        UNION
        SELECT m.movement_id FROM payments.movements AS m WHERE m.trade_no COLLATE "C" = ANY (v_all));
    -- No ID is empty. It stands in for v_ids <> '{}', which Citus cannot plan beside an outer join.
    v_ids := v_ids || ''::text;
    IF NOT EXISTS (SELECT 1 FROM payments.orders AS o WHERE o.order_id = ANY (v_ids)
                   UNION ALL
                   SELECT 1 FROM payments.movements AS m WHERE m.movement_id = ANY (v_ids)) THEN
        v_ids := ARRAY(SELECT b.b FROM payments.operator_begun_by(p_keys => v_all) AS b) || ''::text;
    END IF;

    -- If several merchants share a provider account, a case about that account may name no merchant. Find the merchant
    -- by looking up the case's order ID. Skip merchants that are listed in the merchants file (orders.listed is true),
    -- because they have their own accounts.
    v_orders := ARRAY(SELECT t.order_id FROM payments.cases AS t WHERE lower(t.detail ->> 'trade_no') COLLATE "C" = ANY (v_all)) || v_all;
    SELECT jsonb_object_agg(o.order_id, o.merchant) INTO v_owners FROM payments.orders AS o WHERE o.order_id = ANY (v_orders) AND NOT o.listed;
    RETURN QUERY
    SELECT s.kind, s.id, s.order_id, s.scope, s.key, s.provider, s.trade_no, s.status::text, s.amount::bigint, s.currency, s.at
      FROM (SELECT 1, 'order', o.order_id, o.order_id, o.merchant, NULL, m.provider, NULL, m.trade_no, o.status, o.amount, o.currency, o.created_at, NULL
              FROM payments.orders AS o
              LEFT JOIN payments.movements AS m ON m.merchant = o.merchant AND m.movement_id = coalesce(o.paid_charge_id, o.open_charge_id)
             WHERE o.order_id = ANY (v_ids)
            UNION ALL
            SELECT 2, m.kind, coalesce(m.retry_of, m.movement_id), m.order_id, m.merchant, m.idempotency_key, m.provider, m.number, m.trade_no, m.status, m.amount,
                   m.currency, m.created_at, v_others ->> m.movement_id
              FROM payments.movements AS m
             WHERE m.movement_id = ANY (v_ids)
               -- A provisional movement, or one of an unknown order, is found through its case.
               AND (m.kind IN ('charge', 'refund', 'dispute')) IS TRUE
               AND EXISTS (SELECT 1 FROM payments.orders AS o
                            WHERE o.merchant = m.merchant AND o.order_id = m.order_id OFFSET 0)
               -- Refund IDs are unique only per merchant, so check that this row itself matches a search
               -- term.
               AND (ARRAY[lower(m.movement_id), lower(m.number), lower(m.trade_no), lower(m.idempotency_key)] && v_all OR v_others ? m.movement_id)
            UNION ALL
            SELECT 3, 'case', t.case_id::text, t.order_id,
                   coalesce(nullif(t.merchant, ''), v_owners ->> t.order_id),
                   NULL, t.detail ->> 'provider', NULL, t.detail ->> 'trade_no', t.kind, NULL, NULL, t.opened_at, NULL
              FROM payments.cases AS t
             WHERE (t.order_id = ANY (v_all) OR lower(t.detail ->> 'trade_no') COLLATE "C" = ANY (v_all)) AND t.resolved_at IS NULL
           ) AS s (place, kind, id, order_id, scope, key, provider, number, trade_no, status, amount, currency, at, other_id)
     CROSS JOIN LATERAL (
           -- Earlier search terms rank first, and an exact match ranks above one that differs in letter case.
           SELECT min(n.place), bool_or(n.n IN (s.id, s.order_id, s.number, s.trade_no, s.key, s.other_id))
             FROM unnest(p_numbers) WITH ORDINALITY AS n (n, place)
            WHERE lower(n.n) IN (lower(s.id), lower(s.order_id))
               OR s.kind <> 'order' AND lower(n.n) IN (lower(s.number), lower(s.trade_no), lower(s.key), lower(s.other_id))) AS f (place, exact)
     ORDER BY f.place, f.exact DESC, s.place, s.at DESC, s.id
     LIMIT p_limit;
END;
$function$;

COMMENT ON FUNCTION payments.operator_find(text[], int) IS
'For operators: orders, charges, refunds, disputes and open cases that carry one of p_numbers, in printable ASCII and in any case of
letters: the order''s, the charge''s, the refund''s, the provider''s, or the idempotency key that began them. Those of the first
number stand first.';
