-- Gives a payment its row in payments.returns. The caller has locked the order, and calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.open_account(p_merchant text, p_charge_id text, p_hold text DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
BEGIN
    INSERT INTO payments.returns AS r (order_id, merchant, charge_id, provider, ordered_at, hold)
    SELECT m.order_id, m.merchant, m.movement_id, m.provider, coalesce(o.created_at, m.created_at), p_hold
      FROM payments.movements AS m
      LEFT JOIN payments.orders AS o ON o.merchant = m.merchant AND o.order_id = m.order_id
     WHERE m.merchant = p_merchant AND m.movement_id = p_charge_id AND (m.status = 'succeeded') IS TRUE
    ON CONFLICT (order_id, merchant, charge_id) DO UPDATE SET hold = coalesce(r.hold, excluded.hold);
END;
$function$;

COMMENT ON FUNCTION payments.open_account(text, text, text) IS
'Internal: stores the account of a payment if it has none. p_hold: a hold to set, unless the payment has one.';
