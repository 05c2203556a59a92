-- Opens a case about a refund attempt. The case is linked to the refunded charge.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.open_refund_case(p_refund payments.movements, p_kind text, p_code text DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_id        text := coalesce(p_refund.retry_of, p_refund.movement_id);
    v_key       text := p_refund.movement_id;
    v_announced boolean;
BEGIN
    IF p_kind = 'refund_failed' THEN
        v_key := payments.derive_case_key(p_attempt => p_refund, p_kind => p_kind);
    ELSIF p_kind = 'refund_stuck' AND p_refund.stalled_since IS NULL THEN
        -- The refund has been pending for a week. update_stuck_case would resolve a case with the plain key at the
        -- provider's next response, and a case opens only once per key.
        v_key := v_key || '#pending';
    ELSIF p_kind = 'refunded_twice' THEN
        -- If p_refund and another attempt of the same refund have both succeeded, open a new case, even if p_refund
        -- already got one while it was pending. The suffix #repeated gives the new case its own key.
        --
        -- v_announced says whether the shop can see the double refund in its own records. A shop records one amount
        -- per refund_id, so it cannot see that two attempts with the same refund_id have both succeeded.
        SELECT count(*) < 2 OR p_refund.status <> 'succeeded' INTO v_announced
          FROM payments.movements AS m
         WHERE m.merchant = p_refund.merchant AND m.order_id = p_refund.order_id AND coalesce(m.retry_of, m.movement_id) = v_id
           AND (m.status = 'succeeded') IS TRUE;
        v_key := v_key || CASE WHEN v_announced THEN '' ELSE '#repeated' END;
    END IF;
    PERFORM payments.open_case(
        p_merchant => p_refund.merchant, p_kind => p_kind, p_order_id => p_refund.order_id, p_charge_id => p_refund.of_id,
        p_event_key => v_key,
        p_detail => jsonb_strip_nulls(jsonb_build_object(
            'refund_id', v_id, 'trade_no', p_refund.trade_no, 'amount', p_refund.amount,
            'failure_code', p_code,
            'announced', v_announced,
            'manual', nullif(p_refund.origin = 'manual' AND (p_kind = 'refunded_twice' OR p_refund.retry_of IS NULL), false))));
END;
$function$;

COMMENT ON FUNCTION payments.open_refund_case(payments.movements, text, text) IS
'Internal: opens a case about a refund, once per kind and attempt. refund_failed opens again if its earlier case is resolved.';
