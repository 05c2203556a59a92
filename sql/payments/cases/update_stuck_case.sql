-- Keeps a case open while a charge or refund is stuck. That is after it has been stalled for a day (decide_check), or
-- after a provider has kept a refund pending for a week, for example until the merchant adds funds. Once an operator
-- has resolved the case, no other opens for that attempt.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.update_stuck_case(p_attempt payments.movements)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    c_holding  CONSTANT text[] := payments.list_case_kinds(p_trait => 'holds_charge');
    v_now      timestamptz := clock_timestamp();
    v_kind     text := p_attempt.kind || '_stuck';
    -- updated_at is when the refund became pending.
    v_is_slow  boolean := p_attempt.kind = 'refund' AND p_attempt.status = 'pending' AND p_attempt.destination IS NULL
        AND p_attempt.request_state <> 'unsent' AND p_attempt.updated_at < v_now - interval '7 days';
    v_is_stuck boolean := v_is_slow
        OR (p_attempt.stalled_since < v_now - interval '1 day' AND p_attempt.status IN ('pending', 'in_doubt')) IS TRUE;
BEGIN
    IF p_attempt.stalled_since IS NULL AND NOT v_is_slow THEN
        UPDATE payments.cases AS c
           SET resolved_at = v_now
         WHERE c.merchant = p_attempt.merchant AND c.order_id = p_attempt.order_id AND c.kind = v_kind
           AND (starts_with(c.event_key || '#', p_attempt.movement_id || '#') AND c.resolved_at IS NULL) IS TRUE;
    END IF;
    -- A charge with the case of a short transfer is waiting for an operator, and not for its provider.
    IF v_is_stuck AND NOT EXISTS (
        SELECT 1 FROM payments.cases AS c
         WHERE c.merchant = p_attempt.merchant AND c.order_id = p_attempt.order_id
           AND (c.kind = v_kind AND starts_with(c.event_key || '#', p_attempt.movement_id || '#')
                    AND (c.resolved_at IS NULL OR c.resolved_by IS NOT NULL)
                OR c.kind = ANY (c_holding) AND c.charge_id = p_attempt.movement_id AND c.resolved_at IS NULL) IS TRUE)
    THEN
        PERFORM payments.open_next_case(p_subject => p_attempt, p_kind => v_kind, p_detail => jsonb_strip_nulls(
            jsonb_build_object(
                'provider', p_attempt.provider, 'trade_no', p_attempt.trade_no, 'amount', p_attempt.amount,
                'refund_id', CASE WHEN p_attempt.kind = 'refund'
                                  THEN coalesce(p_attempt.retry_of, p_attempt.movement_id) END)));
    END IF;
END;
$function$;

COMMENT ON FUNCTION payments.update_stuck_case(payments.movements) IS
'Internal: opens or resolves the case charge_stuck or refund_stuck.';
