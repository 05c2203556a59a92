-- Returns the earliest time for the next refund of a payment, because some providers require an interval between two
-- refunds. A refund that the provider accepted starts such an interval even if it has failed since.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.find_refund_turn(p_charge payments.movements, p_gaps jsonb, p_after_queue boolean)
RETURNS timestamptz
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
BEGIN
    RETURN (p_gaps ->> p_charge.provider)::interval + (
        SELECT max(CASE WHEN m.request_state = 'unsent' THEN m.due_at ELSE m.updated_at END)
          FROM payments.movements AS m
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
           AND (m.kind = 'refund' AND (m.status <> 'failed' OR m.trade_no IS NOT NULL) AND m.origin <> 'manual'
                AND (p_after_queue OR m.request_state <> 'unsent')) IS TRUE);
END;
$function$;

COMMENT ON FUNCTION payments.find_refund_turn(payments.movements, jsonb, boolean) IS
'Internal: the earliest time for the next refund of a charge; null if nothing delays it. p_after_queue: queued refunds go first.';
