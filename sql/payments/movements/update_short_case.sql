-- Keeps a case open while a provider holds a part of a charge's amount, as after a short bank transfer. The case
-- outlasts a charge that fails. It is resolved when the charge succeeds, and replaced when more money arrives.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.update_short_case(p_charge payments.movements, p_received bigint)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_latest payments.cases;
BEGIN
    SELECT * INTO v_latest
      FROM payments.cases AS c
     WHERE c.merchant = p_charge.merchant AND c.order_id = p_charge.order_id
       AND (c.kind = 'amount_mismatch' AND c.charge_id = p_charge.movement_id AND c.detail ? 'cause') IS TRUE
     ORDER BY (c.detail ->> 'amount')::bigint DESC
     LIMIT 1;
    IF p_charge.status <> 'succeeded' AND (v_latest.detail ->> 'amount')::bigint >= p_received THEN
        RETURN;
    END IF;
    UPDATE payments.cases AS c
       SET resolved_at = v_now
     WHERE c.merchant = p_charge.merchant AND c.case_id = v_latest.case_id AND c.resolved_at IS NULL;
    IF p_charge.status <> 'succeeded' THEN
        UPDATE payments.orders AS o -- credit_payment looks for this case only in such an order.
           SET uneventful = false
         WHERE o.merchant = p_charge.merchant AND o.order_id = p_charge.order_id;
        PERFORM payments.open_case(
            p_merchant => p_charge.merchant, p_kind => 'amount_mismatch', p_order_id => p_charge.order_id,
            p_charge_id => p_charge.movement_id, p_event_key => p_charge.movement_id || '#' || p_received,
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'provider', p_charge.provider, 'trade_no', p_charge.trade_no, 'amount', p_received, 'cause', 'short')));
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.update_short_case(payments.movements, bigint) IS
'Internal: opens or resolves the amount_mismatch case of a charge of which only p_received has arrived.';
