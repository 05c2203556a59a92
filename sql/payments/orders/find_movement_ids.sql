-- Finds a merchant's charges, refunds or disputes by an ID that the provider shows: our reference, or an ID that the
-- provider assigned. If the ID belongs to a refund attempt that another attempt has replaced (superseded), the result
-- is the replacement.
CREATE OR REPLACE FUNCTION payments.find_movement_ids(p_merchant text, p_kind text, p_number text, p_trade_no text)
RETURNS text[]
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET enable_sort = off
SET jit = off
SET plan_cache_mode = force_custom_plan
AS $function$
DECLARE
    v_numbered text[];
    v_traded   text[];
BEGIN
    -- Charges and other movements have separate partial indexes on number, so each needs its own query. The third
    -- query finds a legacy charge that has no number. Such a charge used its order ID
    -- as its reference. The second query asks for an order that only movements_back has. Otherwise, the planner could
    -- scan all of movements_apart.
    v_numbered := ARRAY(
        SELECT m.movement_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.number = p_number AND m.kind = 'charge'
        UNION ALL
        (SELECT m.movement_id FROM payments.movements AS m
          WHERE m.merchant = p_merchant AND m.number BETWEEN p_number AND p_number AND m.kind <> 'charge'
          ORDER BY m.number)
        UNION ALL
        SELECT m.movement_id FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = p_number AND m.number IS NULL AND m.origin = 'legacy' AND m.of_id IS NULL);
    v_traded := ARRAY(
        SELECT m.movement_id FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.trade_no COLLATE "C" = p_trade_no
        UNION ALL
        SELECT p.charge_id FROM payments.provider_ids AS p WHERE p.merchant = p_merchant AND p.provider_id = p_trade_no);
    RETURN ARRAY(
        SELECT shown.movement_id
          FROM payments.movements AS m
          JOIN payments.movements AS shown
            ON shown.merchant = m.merchant AND shown.order_id = m.order_id AND NOT shown.superseded
           AND coalesce(shown.retry_of, shown.movement_id) = coalesce(m.retry_of, m.movement_id)
         WHERE m.merchant = p_merchant AND v_numbered || v_traded <> '{}'
           AND m.movement_id = ANY (v_numbered || v_traded)
           AND (m.kind = p_kind AND (p_number IS NULL OR m.movement_id = ANY (v_numbered))
                AND (p_trade_no IS NULL OR m.movement_id = ANY (v_traded))) IS TRUE);
END;
$function$;

COMMENT ON FUNCTION payments.find_movement_ids(text, text, text, text) IS
'Internal: the movements of p_kind that have both p_number and p_trade_no. One of the two may be null.';
