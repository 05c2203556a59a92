-- Decides whether a refund_failed case holds its order, if the case's stops_delivery is null. Such a case does not
-- record whether the whole payment was going back, so it is estimated from the rows' times. The estimate also
-- counts disputes that were open. review_earlier_order records the result, after which nothing calls this function.
CREATE OR REPLACE FUNCTION payments.has_earlier_hold(p_charge payments.movements)
RETURNS boolean
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_missing bigint := p_charge.amount - (payments.sum_repayments(p_charge => p_charge)).unrecorded;
BEGIN
    PERFORM 1 FROM payments.cases AS c
      WHERE c.merchant = p_charge.merchant AND c.order_id = p_charge.order_id AND c.charge_id = p_charge.movement_id
        AND (c.kind = 'refund_failed' AND c.stops_delivery IS NULL) IS TRUE
        AND v_missing <= (c.detail ->> 'amount')::bigint + (
            SELECT coalesce(sum(m.amount), 0)
              FROM payments.movements AS m
             WHERE m.merchant = c.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
               AND (coalesce(m.retry_of, m.movement_id) <> c.detail ->> 'refund_id' AND m.created_at <= c.opened_at
                    AND (m.status <> 'failed' OR m.updated_at > c.opened_at)) IS TRUE);
    RETURN FOUND;
END;
$function$;

COMMENT ON FUNCTION payments.has_earlier_hold(payments.movements) IS
'Internal: whether a case without stops_delivery withholds this payment''s order as refund_failed.';
