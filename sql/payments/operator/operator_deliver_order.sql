-- Withdraws what an order's own payment still owes, and ends its hold, so that the shop is told to deliver. If
-- write-offs leave nothing of the payment, the latest is undone. Earlier ones stay, because each may stand for a
-- transfer.
--
-- The operator's page may be outdated. So p_case_id, p_amount and p_owed say which case, what rest of the payment and
-- what debt it showed.
--
-- Locks: the order, then its cases.
CREATE OR REPLACE FUNCTION payments.operator_deliver_order(
    p_merchant text,
    p_order_id text,
    p_case_id  bigint,
    p_amount   bigint,
    p_actor    text,
    p_reason   text,
    p_owed     bigint DEFAULT 0,
    p_seen     text DEFAULT NULL
)
RETURNS text
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '2s'
AS $function$
DECLARE
    v_now     timestamptz;
    v_order   payments.orders;
    v_account payments.payment_account;
    v_outcome text;
    v_case    payments.cases;
BEGIN
    PERFORM payments.require_operator(p_actor => p_actor, p_reason => p_reason);
    PERFORM payments.require_local(p_merchant => p_merchant);
    SELECT * INTO v_order
      FROM payments.orders AS o WHERE o.merchant = p_merchant AND o.order_id = p_order_id FOR NO KEY UPDATE;
    v_account := payments.get_account(p_merchant => p_merchant, p_charge_id => v_order.paid_charge_id);
    v_outcome := CASE
        WHEN v_account.status = 'paid' AND NOT v_account.can_deliver THEN 'exists'
        WHEN v_account.can_deliver IS NOT TRUE THEN 'undeliverable'
        WHEN (coalesce(v_account.case_id, 0), v_account.remainder, greatest(v_account.unsent, 0))
             IS DISTINCT FROM (p_case_id, p_amount, p_owed)
             OR p_seen <> payments.derive_order_version(p_order => v_order) THEN 'changed'
        -- The database may have lost a refund of this payment.
        WHEN payments.needs_lookup(p_merchant => p_merchant, p_order_id => p_order_id, p_provider => '*')
            THEN 'recovering'
        ELSE 'delivered' END;
    IF v_outcome <> 'delivered' THEN
        -- Waits for the standby, as guard.claim does.
        PERFORM pg_logical_emit_message(true, 'payonce', '') WHERE current_setting('synchronous_standby_names') <> '';
        RETURN v_outcome;
    END IF;

    v_now := clock_timestamp();
    FOR v_case IN
        SELECT c.* FROM payments.cases AS c
          JOIN payments.movements AS m ON m.merchant = c.merchant AND m.movement_id = c.charge_id
         WHERE c.merchant = p_merchant AND c.order_id = p_order_id AND m.merchant = p_merchant
           AND (c.written_off > 0 AND v_account.charge_id IN (m.movement_id, m.of_id)) IS TRUE
         ORDER BY c.resolved_at DESC
    LOOP
        EXIT WHEN v_account.remainder > v_account.written_off - v_account.replaced;
        PERFORM payments.change_write_off(p_case => v_case, p_amount => 0);
        v_account := payments.get_account(p_merchant => p_merchant, p_charge_id => v_account.charge_id);
    END LOOP;
    UPDATE payments.cases AS c
       SET resolved_at = v_now, resolved_by = btrim(p_actor), reason = btrim(p_reason),
           detail = c.detail || '{"ended": "delivered"}'
     WHERE c.merchant = p_merchant AND c.case_id = p_case_id AND c.resolved_at IS NULL
       AND c.kind <> 'refund_undelivered';
    UPDATE payments.returns AS r
       SET promised = least(r.promised, v_account.refunded + v_account.underway + v_account.stranded
                                        + v_account.written_off - v_account.replaced),
           hold = NULL, released = v_account.returned > v_account.refunded
     WHERE r.merchant = p_merchant AND r.order_id = p_order_id AND r.charge_id = v_account.charge_id;
    UPDATE payments.movements AS m
       SET promised = NULL
     WHERE m.merchant = p_merchant AND m.order_id = p_order_id AND m.of_id = v_account.charge_id
       AND (m.status = 'failed') IS TRUE;
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    VALUES (p_merchant, p_order_id, v_account.charge_id, 'operator_deliver_order',
            jsonb_build_object('case_id', p_case_id, 'actor', btrim(p_actor), 'reason', btrim(p_reason),
                               'withdrawn', p_owed), v_now);
    PERFORM payments.settle_payments(p_merchant => p_merchant, p_order_id => p_order_id);
    RETURN v_outcome;
END;
$function$;

COMMENT ON FUNCTION payments.operator_deliver_order(text, text, bigint, bigint, text, text, bigint, text) IS
'For operators: withdraws a debt or ends a hold, journalled as operator_deliver_order.
Only the first outcome changes anything:
  delivered      the order is deliverable. If it was not, the shop gets order_deliverable or order_confirmation.
  exists         the order is deliverable already, and owes nothing.
  undeliverable  the order is unknown, unpaid, refused, disputed or returned, or another open case withholds it.
  changed        the account differs from p_case_id, p_amount or p_owed, or the order''s version from p_seen.
  recovering     the order awaits its look-up in a recovery window.
Raises IK014 for arguments out of range.';
