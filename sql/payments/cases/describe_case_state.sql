-- Returns the current facts on which a case's advice depends. Its amounts are those of the payment's account.
CREATE OR REPLACE FUNCTION payments.describe_case_state(p_merchant text, p_case_id bigint, p_version text DEFAULT NULL)
RETURNS jsonb
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_case    payments.cases;
    v_order   payments.orders;
    v_charge  payments.movements;
    v_failed  payments.movements;
    v_own     payments.payment_account;
    v_account payments.payment_account;
    v_named   text;
    v_later   text[];
    v_state   jsonb;
BEGIN
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = p_merchant AND c.case_id = p_case_id;
    v_order := payments.find_order(p_merchant => p_merchant, p_order_id => v_case.order_id);
    SELECT * INTO v_charge
      FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_case.charge_id;
    v_own := payments.get_account(p_merchant => p_merchant, p_charge_id => v_order.paid_charge_id);
    v_account := CASE WHEN v_case.charge_id = v_order.paid_charge_id THEN v_own ELSE payments.get_account(
        p_merchant => p_merchant, p_charge_id => coalesce(v_charge.of_id, v_case.charge_id)) END;
    v_state := jsonb_build_object(
        'order_amount', v_order.amount, 'paid', coalesce(v_account.paid, v_order.amount),
        'returned', CASE WHEN v_account.currency <> v_own.currency THEN 0
                         ELSE coalesce(v_own.paid - v_own.remainder, 0) END,
        'refunded', coalesce(v_account.refunded + v_account.underway + v_account.stranded, 0),
        'disputed', coalesce(v_account.lost + v_account.contested, 0), 'lost', coalesce(v_account.lost, 0),
        'underway', (v_account.underway + v_account.stranded > 0) IS TRUE, 'submitted', v_charge.submitted IS TRUE,
        'written_off', coalesce(v_account.written_off, 0), 'replaced', coalesce(v_account.replaced, 0),
        'held', v_account.held IS NOT NULL,
        'version', coalesce(p_version, payments.derive_order_version(p_order => v_order)));

    IF v_account.case_id = p_case_id THEN
        -- Only Go knows which failures are final, so it gets the latest code and revises the action.
        SELECT * INTO v_failed
          FROM payments.movements AS m
         WHERE m.merchant = p_merchant AND m.order_id = v_case.order_id AND m.of_id = v_account.charge_id
           AND (m.kind = 'refund' AND m.status = 'failed' AND m.origin <> 'manual'
                AND coalesce(m.retry_of, m.movement_id)
                    = coalesce(v_case.detail ->> 'refund_id', m.retry_of, m.movement_id)) IS TRUE
         ORDER BY m.updated_at DESC
         LIMIT 1;
        IF v_order.refused_at IS NULL AND v_failed.movement_id IS NOT NULL THEN
            v_later := payments.list_later_refunds(p_failed => v_failed, p_refund_id => v_case.detail ->> 'refund_id');
        END IF;
        IF v_charge.named_id IS NOT NULL THEN
            SELECT m.status::text INTO v_named
              FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_charge.named_id;
        END IF;
        v_state := v_state || jsonb_build_object(
            'follows', CASE WHEN v_account.hold IS NULL THEN 'debt' ELSE 'hold' END, 'owed', v_account.owed,
            'at_stake', v_account.at_stake, 'refundable', v_account.refundable, 'can_deliver', v_account.can_deliver,
            'retrying', v_account.running > 0 AND v_account.owed <= v_account.awaited,
            'manual', v_case.detail ? 'manual' AND v_account.can_deliver,
            'charge_id', v_account.charge_id, 'failure_code', v_failed.failure_code,
            'failure_message', v_failed.failure_message, 'failed_amount', v_failed.amount,
            'later', coalesce(cardinality(v_later) * v_failed.amount, 0), 'later_refunds', v_later,
            'unknown_remainder',
            v_account.hold IN ('refunded_at_provider', 'unconfirmed', 'unknown_amount', 'amount_mismatch') IS TRUE,
            'earlier', (SELECT jsonb_agg(jsonb_build_object('kind', c.kind, 'resolved_by', c.resolved_by,
                                                            'reason', c.reason) ORDER BY c.resolved_at, c.case_id)
                          FROM payments.cases AS c
                         WHERE c.merchant = p_merchant AND c.order_id = v_case.order_id
                           AND (c.resolved_at IS NOT NULL) IS TRUE),
            'extra', CASE
                WHEN v_account.charge_id = v_order.paid_charge_id
                    OR v_case.kind NOT IN ('second_payment', 'paid_after_close')
                    AND (v_case.kind = v_account.held AND v_account.hold IS NULL) IS NOT TRUE THEN NULL
                WHEN v_account.running > 0 THEN 'underway'
                -- The provider could refund the wrong payment, or a legacy charge may have a refund that we lack.
                WHEN v_account.owed = 0 OR v_account.owed > v_account.refundable
                    OR v_charge.number IS NULL AND (v_named <> 'succeeded') IS NOT TRUE
                    OR v_charge.unmarked OR v_charge.origin = 'legacy' OR starts_with(v_charge.account, '(copy of ')
                    THEN 'at_provider'
                ELSE 'refundable' END);
    END IF;
    RETURN v_state
        || jsonb_build_object('action', payments.decide_case_action(p_kind => v_case.kind, p_state => v_state));
END;
$function$;

COMMENT ON FUNCTION payments.describe_case_state(text, bigint, text) IS
'Internal: the type State in internal/casetext explains the fields. "action" is the result of decide_case_action.
p_version: the result of derive_order_version, if the caller has it already; empty if the caller needs none.';
