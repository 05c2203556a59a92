-- Resolves a case for an operator, and journals who did so and why. Resolving the case of a debt or hold writes off its
-- amount. The operator may have returned that money without a record, so it counts as returned until
-- operator_reopen_case. A payment that a statement has reversed is held and written off too, so that closing its case
-- does not tell the shop to deliver.
--
-- Locks: the order, then the case.
CREATE OR REPLACE FUNCTION payments.operator_resolve_case(
    p_case_id bigint,
    p_actor   text,
    p_reason  text,
    p_seen    text DEFAULT NULL
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    v_now        timestamptz := clock_timestamp();
    v_case       payments.cases;
    v_order      payments.orders;
    v_account    payments.payment_account;
    v_dispute_id text;
    v_is_changed boolean;
BEGIN
    PERFORM payments.require_operator(p_actor => p_actor, p_reason => p_reason);

    SELECT * INTO v_case FROM payments.cases AS c WHERE c.case_id = p_case_id;
    v_order := payments.lock_order(p_merchant => v_case.merchant, p_order_id => v_case.order_id);
    SELECT * INTO v_case FROM payments.cases AS c WHERE c.merchant = v_case.merchant AND c.case_id = p_case_id;
    SELECT * INTO v_account FROM payments.list_payments(p_order => v_order) AS a WHERE a.case_id = p_case_id;
    IF (v_order.status IS NOT NULL OR v_account.case_id IS NOT NULL) AND v_case.resolved_at IS NULL
        AND p_seen <> payments.derive_order_version(p_order => v_order)
    THEN
        RETURN 'changed';
    ELSIF v_case.kind = 'payment_reversed' AND v_case.resolved_at IS NULL THEN
        PERFORM payments.open_account(
            p_merchant => v_case.merchant, p_charge_id => v_case.charge_id, p_hold => 'refunded_at_provider');
        v_account := payments.get_account(p_merchant => v_case.merchant, p_charge_id => v_case.charge_id);
    END IF;
    UPDATE payments.cases AS c
       SET resolved_at = v_now, resolved_by = btrim(p_actor), reason = btrim(p_reason)
     WHERE c.merchant = v_case.merchant AND c.case_id = p_case_id AND c.resolved_at IS NULL
    RETURNING c.* INTO v_case;
    IF NOT FOUND THEN
        -- Waits for the standby, as guard.claim does.
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> '';
        RETURN CASE WHEN EXISTS (SELECT 1 FROM payments.cases AS c WHERE c.case_id = p_case_id) THEN 'ended' ELSE 'gone' END;
    END IF;
    IF v_account.at_stake > 0 THEN
        PERFORM payments.change_write_off(p_case => v_case, p_amount => v_account.at_stake);
        v_case.written_off := v_account.at_stake;
    END IF;
    -- No provider reports the result of a chargeback that only a statement shows. It counts as lost from now on.
    v_dispute_id := payments.derive_provisional_id(p_day => (v_case.detail ->> 'day')::date, p_key => v_case.event_key);
    UPDATE payments.movements AS m
       SET status = 'succeeded'
     WHERE m.merchant = v_case.merchant AND m.movement_id = v_dispute_id AND m.kind = 'provisional_dispute';
    v_is_changed := FOUND OR v_account.case_id IS NOT NULL;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (v_case.merchant, v_case.order_id, v_case.charge_id, 'operator_resolve_case',
            jsonb_strip_nulls(jsonb_build_object(
                'case_id', p_case_id, 'kind', v_case.kind, 'actor', v_case.resolved_by, 'reason', v_case.reason,
                'written_off', v_case.written_off)), v_now);
    IF v_is_changed OR v_case.kind = ANY (payments.list_case_kinds(p_trait => 'affects_account')) THEN
        PERFORM payments.settle_payments(p_merchant => v_case.merchant, p_order_id => v_case.order_id);
    END IF;
    RETURN 'resolved';
END;
$function$;

COMMENT ON FUNCTION payments.operator_resolve_case(bigint, text, text, text) IS
'For operators: resolves a case for p_actor, journalled as operator_resolve_case with p_reason. It moves no money.
Returns:
  resolved  it is no longer open.
  ended     it was resolved before; nothing changed.
  changed   the version of its order is not p_seen, which the operator saw; nothing changed.
  gone      there is no such case.
Raises IK014 for arguments out of range.';
