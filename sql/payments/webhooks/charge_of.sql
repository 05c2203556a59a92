-- Finds the charge that a notification is about, among those of its order. The
-- caller has locked the order.
CREATE OR REPLACE FUNCTION payments.charge_of(p_order payments.orders, p_provider text, p_number text, p_trade_no text)
RETURNS payments.movements
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_charge payments.movements;
BEGIN
    SELECT * INTO v_charge
      FROM payments.movements AS m
     WHERE m.order_id = p_order.order_id AND m.kind = 'charge' AND m.provider = p_provider
       AND (p_number IS NULL OR m.number IS NULL OR m.number = p_number OR m.trade_no = p_trade_no)
     -- The trade's own charge; else the one with its number. Those of schema version 3
     -- have none: one that it may belong to, which is none that another trade has paid.
     ORDER BY (m.trade_no = p_trade_no) DESC NULLS LAST, (m.number = p_number) DESC NULLS LAST,
              (m.trade_no <> p_trade_no AND m.status = 'succeeded') NULLS FIRST,
              (m.movement_id = p_order.paid_charge_id) DESC NULLS LAST,
              (m.status = 'succeeded') DESC, (m.status <> 'failed') DESC, m.created_at DESC
     LIMIT 1;
    RETURN v_charge;
END;
$function$;

COMMENT ON FUNCTION payments.charge_of(payments.orders, text, text, text) IS
'Internal: the charge of an order that has this number at the provider, or this trade; null when there is none.';
