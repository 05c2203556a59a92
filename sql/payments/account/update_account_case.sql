-- Opens, updates or resolves the one case that asks staff about a payment's debt or hold. Its kind only names the
-- cause.
--
-- A statement's refund_failed case, whose charge_id is the refund, serves as that case while it is open. Only
-- statement_cases changes it.
--
-- The caller has locked the order.
CREATE OR REPLACE FUNCTION payments.update_account_case(
    p_order   payments.orders,
    p_account payments.payment_account,
    p_stored  payments.returns
)
RETURNS bigint
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_kind    text := p_account.case_kind;
    v_subject payments.movements;
    v_case    payments.cases;
    v_detail  jsonb;
BEGIN
    IF NOT (p_account.has_case OR p_account.needs_case) THEN
        RETURN p_stored.case_id;
    END IF;
    -- The case is about the refund that last failed to reach the buyer, or else about the payment.
    SELECT * INTO v_subject
      FROM payments.movements AS m
     WHERE m.merchant = p_stored.merchant AND m.order_id = p_stored.order_id
       AND (m.movement_id = p_stored.charge_id OR m.of_id = p_stored.charge_id AND m.kind = 'refund' AND CASE v_kind
                WHEN 'refund_undelivered' THEN m.destination = 'waiting' AND m.status = 'pending'
                WHEN 'refund_failed' THEN NOT m.superseded AND (m.status = 'failed' OR m.destination = 'merchant') END)
           IS TRUE
     ORDER BY m.kind = 'refund' DESC, m.updated_at DESC
     LIMIT 1;
    v_detail := jsonb_strip_nulls(jsonb_build_object(
        'provider', v_subject.provider, 'trade_no', v_subject.trade_no,
        'currency', nullif(v_subject.currency, p_order.currency),
        'amount', CASE WHEN p_account.hold IS NULL THEN p_account.owed ELSE p_account.at_stake END,
        'paid_by', nullif(p_order.paid_charge_id, p_stored.charge_id),
        'refund_id', CASE WHEN v_subject.kind = 'refund' THEN coalesce(v_subject.retry_of, v_subject.movement_id) END,
        'failure_code', v_subject.failure_code,
        'manual', nullif(v_subject.origin = 'manual' AND v_subject.retry_of IS NULL, false),
        'cause', CASE WHEN v_kind = 'order_held' THEN p_account.hold
                      WHEN v_kind = 'refusal_blocked' THEN p_stored.refusal
                      WHEN v_subject.destination = 'merchant' THEN 'redirected'
                      WHEN p_account.hold <> v_kind THEN 'refunded' END));

    IF v_kind = p_account.held THEN
        v_detail := payments.describe_held_payment(p_payment => v_subject);
    END IF;

    SELECT * INTO v_case
      FROM payments.cases AS c
     WHERE c.merchant = p_stored.merchant AND c.order_id = p_stored.order_id
       AND (c.resolved_at IS NULL AND (c.case_id = p_stored.case_id OR c.kind = 'refund_failed' AND c.charge_id IN (
               SELECT m.movement_id FROM payments.movements AS m
                WHERE m.merchant = p_stored.merchant AND m.order_id = p_stored.order_id
                  AND m.of_id = p_stored.charge_id))) IS TRUE
     ORDER BY c.detail ? 'day', c.case_id
     LIMIT 1;
    IF v_case.detail ? 'day' THEN
        RETURN v_case.case_id;
    ELSIF v_case.kind = v_kind THEN
        UPDATE payments.cases AS c
           SET detail = CASE WHEN v_kind = p_account.held THEN c.detail || v_detail ELSE v_detail END
         WHERE c.merchant = v_case.merchant AND c.case_id = v_case.case_id AND (v_detail ->> 'amount')::bigint > 0;
        RETURN v_case.case_id;
    END IF;
    UPDATE payments.cases AS c
       SET resolved_at = v_now
     WHERE c.merchant = p_stored.merchant AND c.case_id = v_case.case_id;
    IF NOT p_account.needs_case THEN
        RETURN p_stored.case_id;
    END IF;
    RETURN payments.open_next_case(p_subject => v_subject, p_kind => v_kind, p_detail => v_detail);
END;
$function$;

COMMENT ON FUNCTION payments.update_account_case(payments.orders, payments.payment_account, payments.returns) IS
'Internal: returns the latest debt or hold case of a payment, for payments.returns.case_id.';
