-- Opens a case for a charge or refund that has been stalled for a day, and resolves the case once the attempt is no
-- longer stalled. decide_check decides when an attempt is stalled.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.update_stuck_case(p_attempt payments.movements)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_stuck   CONSTANT text[] := payments.list_case_kinds(p_trait => 'stuck');
    c_holding CONSTANT text[] := payments.list_case_kinds(p_trait => 'holds_charge');
    v_now     timestamptz := clock_timestamp();
BEGIN
    IF p_attempt.stalled_since IS NULL THEN
        UPDATE payments.cases AS c
           SET resolved_at = v_now
         WHERE c.merchant = p_attempt.merchant AND c.order_id = p_attempt.order_id AND c.kind = ANY (c_stuck)
           AND c.event_key = p_attempt.movement_id AND c.resolved_at IS NULL;
    ELSIF p_attempt.stalled_since >= v_now - interval '1 day' OR p_attempt.status NOT IN ('pending', 'in_doubt') THEN
        RETURN;
    ELSIF p_attempt.kind = 'charge' THEN
        -- Open no charge_stuck case if the charge already has an open case such as amount_mismatch (see
        -- screen_evidence). The charge is then waiting for an operator, and not for its provider.
        PERFORM 1 FROM payments.cases AS c
          WHERE c.merchant = p_attempt.merchant AND c.order_id = p_attempt.order_id AND c.charge_id = p_attempt.movement_id
            AND c.kind = ANY (c_holding) AND c.resolved_at IS NULL;
        IF NOT FOUND THEN
            PERFORM payments.open_payment_case(p_charge => p_attempt, p_kind => 'charge_stuck');
        END IF;
    ELSE
        PERFORM payments.open_refund_case(p_refund => p_attempt, p_kind => 'refund_stuck');
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.update_stuck_case(payments.movements) IS
'Internal: opens or resolves the case charge_stuck or refund_stuck, as stalled_since of the attempt requires.';
