-- Queues a refund of what is owed of the extra payment that a case is about. This is the same refund that the option
-- `--second-payment refund` would have made. The case is resolved when the provider accepts it.
--
-- Locks: the order, then the case, then the refund.
CREATE OR REPLACE FUNCTION payments.operator_refund_extra(
    p_merchant text, p_case_id bigint, p_returned bigint, p_actor text, p_seen text DEFAULT NULL)
RETURNS jsonb
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_case    payments.cases;
    v_state   jsonb;
    v_charge  payments.movements;
    v_refund  payments.movements;
    v_outcome text;
BEGIN
    IF p_actor IS NULL OR char_length(btrim(p_actor)) NOT BETWEEN 1 AND 255 THEN
        RAISE EXCEPTION 'p_actor must name who does it, in 1 to 255 characters' USING ERRCODE = 'IK014';
    END IF;
    PERFORM payments.require_local(p_merchant => p_merchant);
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = p_merchant AND c.case_id = p_case_id;
    PERFORM 1 FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = v_case.order_id FOR NO KEY UPDATE;
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = p_merchant AND c.case_id = p_case_id FOR NO KEY UPDATE;
    SELECT * INTO v_charge FROM payments.movements AS m WHERE m.merchant = p_merchant AND m.movement_id = v_case.charge_id;
    v_state := payments.describe_case_state(p_merchant => p_merchant, p_case_id => p_case_id);
    v_outcome := CASE
        WHEN v_case.resolved_at IS NOT NULL THEN 'resolved'
        WHEN v_state ->> 'extra' IS NULL THEN 'gone'
        WHEN v_state ->> 'extra' <> 'refundable' THEN v_state ->> 'extra'
        WHEN (v_state ->> 'returned')::bigint IS DISTINCT FROM p_returned
             OR p_seen <> v_state ->> 'version' THEN 'changed'
        -- If the charge began before a loss of commits, a refund of either of the order's two payments may have been
        -- lost. So always refuse the request during the minimum length of the recovery window. After that, the window
        -- stays open only for unfinished checks (narrowed_at is set). Then refuse only if payonce still has to look up
        -- this order at the providers.
        WHEN v_charge.created_at < (payments.get_recovery()).detected_at
             AND ((payments.get_recovery()).narrowed_at IS NULL
                  OR payments.needs_lookup(p_merchant => p_merchant, p_order_id => v_case.order_id, p_provider => '*')) THEN 'recovering'
        ELSE 'queued' END;
    IF v_outcome <> 'queued' THEN
        RETURN jsonb_build_object('outcome', v_outcome);
    END IF;

    v_refund := payments.add_automatic_refund(p_charge => v_charge, p_amount => (v_state ->> 'owed')::bigint);
    PERFORM payments.write_journal(p_attempt => v_refund, p_event => 'operator_refund_extra',
                                   p_detail => jsonb_build_object('actor', btrim(p_actor), 'case_id', p_case_id));
    PERFORM payments.settle_payments(p_merchant => p_merchant, p_order_id => v_case.order_id);
    RETURN jsonb_build_object('outcome', v_outcome, 'refund_id', v_refund.movement_id);
END;
$function$;

COMMENT ON FUNCTION payments.operator_refund_extra(text, bigint, bigint, text, text) IS
'For operators: refunds the payment that a second_payment, paid_after_close or amount_mismatch case is about.
p_returned is "returned" of the case''s state,
as the operator saw it. Only the first "outcome" changes anything:
  queued       the reconciler sends "refund_id".
  underway     a refund of that payment has no final status yet.
  resolved     the case is closed.
  at_provider  payonce cannot refund this payment safely.
  changed      the order''s own payment has been refunded or disputed since, or the order''s version is not p_seen.
  recovering   a recovery window is open.
  gone         there is no such case, or it is about no extra payment.
Raises IK014 without an actor.';
