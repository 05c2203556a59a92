-- Keeps a refunded_twice case open while a buyer has got back more than was promised or paid. The case states the
-- excess. If that changes, the case is resolved, and a new one opens for what remains. After an operator has resolved a
-- case, a new one opens only for a larger excess.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.update_excess_case(p_account payments.payment_account, p_stored payments.returns)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now    timestamptz := clock_timestamp();
    v_charge payments.movements;
BEGIN
    IF (p_account.excess <> p_stored.excess) IS NOT TRUE THEN
        RETURN;
    END IF;
    UPDATE payments.cases AS c
       SET resolved_at = v_now
     WHERE c.merchant = p_stored.merchant AND c.order_id = p_stored.order_id AND c.charge_id = p_stored.charge_id
       AND (c.kind = 'refunded_twice' AND c.resolved_at IS NULL AND c.detail ? 'excess') IS TRUE;
    IF p_account.excess > p_stored.excess OR FOUND AND p_account.excess > 0 THEN
        SELECT * INTO STRICT v_charge
          FROM payments.movements AS m WHERE m.merchant = p_stored.merchant AND m.movement_id = p_stored.charge_id;
        -- The field is not called "amount", because a shop might book that as one more refund.
        PERFORM payments.open_next_case(
            p_subject => v_charge, p_kind => 'refunded_twice',
            p_detail => jsonb_strip_nulls(jsonb_build_object(
                'provider', v_charge.provider, 'trade_no', v_charge.trade_no, 'excess', p_account.excess,
                'currency', CASE WHEN v_charge.held IS NOT NULL THEN v_charge.currency END)));
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.update_excess_case(payments.payment_account, payments.returns) IS
'Internal: follows a change of the excess from p_stored to p_account.';
