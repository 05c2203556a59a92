-- Stores in an order how much of its own payment has been refunded, and the status that follows.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.update_refunded(p_merchant text, p_charge_id text)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_charge payments.movements;
    v_total  bigint;
    v_status text;
    v_now    timestamptz := clock_timestamp();
BEGIN
    SELECT * INTO STRICT v_charge
      FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = p_charge_id;
    SELECT least(coalesce(sum(m.amount), 0), v_charge.amount)::bigint INTO v_total
      FROM payments.movements AS m
     WHERE m.merchant = p_merchant AND m.order_id = v_charge.order_id AND m.of_id = p_charge_id
       AND (m.kind = 'refund' AND m.status = 'succeeded' AND m.destination IS NULL) IS TRUE;
    v_status := CASE WHEN v_total = 0 THEN 'paid' WHEN v_total < v_charge.amount THEN 'partially_refunded'
                     ELSE 'refunded' END;
    UPDATE payments.orders AS o
       SET refunded = v_total, updated_at = v_now, status = v_status,
           lane = regexp_replace(o.lane, '^[a-z_]+', v_status)
     WHERE o.merchant = p_merchant AND o.order_id = v_charge.order_id AND o.paid_charge_id = p_charge_id
       AND o.refunded <> v_total;
END;
$function$;

COMMENT ON FUNCTION payments.update_refunded(text, text) IS
'Internal: updates orders.refunded. It changes nothing for a payment that has not paid its order.';
