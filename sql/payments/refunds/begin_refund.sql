-- Starts a refund in one round trip: claims the key, locks the order, holds the
-- refund within what was captured, records it. No provider may be called before it
-- says claimed.
--
-- Locks, in this order, as in every function here: the key, the order, its
-- movements. A replay, a conflict and a mismatch lock and write nothing.
CREATE OR REPLACE FUNCTION payments.begin_refund(
    p_scope        text,
    p_key          text,
    p_request_path text,
    p_request_hash bytea,
    p_merchant     text,
    p_order_id     text,
    p_refund_id    text,
    p_new_id       text,
    p_amount       bigint,
    p_lease        interval DEFAULT '60 seconds',
    p_ttl          interval DEFAULT '24 hours',
    p_again        boolean DEFAULT false,
    p_quiet        interval DEFAULT '60 seconds'
)
RETURNS payments.answer
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
SET lock_timeout = '250ms'
AS $function$
DECLARE
    v_claim   guard.result;
    v_order   payments.orders;
    v_row     payments.movements;
    v_outcome text;
BEGIN
    v_claim := guard.claim(p_scope => p_scope, p_key => p_key, p_request_path => p_request_path,
                           p_request_hash => p_request_hash, p_lease => p_lease, p_ttl => p_ttl);
    IF v_claim.outcome <> 'claimed' THEN
        RETURN payments.unclaimed(
            p_claim => v_claim, p_scope => p_scope, p_key => p_key, p_order_id => p_order_id,
            p_movement_id => CASE WHEN p_again THEN coalesce(p_refund_id, p_new_id) END, p_lease => p_lease);
    END IF;
    SELECT * INTO v_order
      FROM payments.orders AS o
     WHERE o.order_id = p_order_id AND o.merchant = p_merchant
       FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence, p_outcome => 'order_unknown');
    END IF;

    -- Without a number of the client's, a refund that this key began and never
    -- answered goes on under the number that was made for it, whatever became of
    -- the key: the provider knows by it that this is not another refund.
    SELECT * INTO v_row
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.kind = 'refund'
       AND (p_refund_id IN (m.movement_id, m.number)
            OR p_refund_id IS NULL AND m.fence <> 0 AND m.idempotency_key = p_key AND m.amount = p_amount)
     ORDER BY m.created_at DESC
     LIMIT 1;
    IF v_row.amount <> p_amount THEN
        v_outcome := 'refund_mismatch';
    ELSIF v_row.idempotency_key = p_key AND v_row.failure_kind IS DISTINCT FROM 'unsent' THEN
        RETURN payments.go_on(p_movement => v_row, p_fence => v_claim.fence, p_lease => p_lease, p_quiet => p_quiet);
    ELSIF v_row.status IN ('pending', 'succeeded') THEN
        v_outcome := 'refund_exists';
    ELSIF v_order.paid_charge_id IS NULL THEN
        v_outcome := 'order_not_paid';
    ELSE
        v_outcome := payments.refusal_of_refund(p_order => v_order, p_amount => p_amount);
    END IF;
    IF v_outcome IS NOT NULL THEN
        RETURN payments.refuse(p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence, p_outcome => v_outcome, p_movement => v_row);
    END IF;
    RETURN payments.add_refund(
        p_scope => p_scope, p_key => p_key, p_fence => v_claim.fence, p_order => v_order, p_again => v_row,
        p_refund_id => coalesce(p_refund_id, p_new_id), p_spare => p_new_id, p_amount => p_amount, p_lease => p_lease);
END;
$function$;

COMMENT ON FUNCTION payments.begin_refund(text, text, text, bytea, text, text, text, text, bigint, interval, interval, boolean, interval) IS
'Claims the key and starts a refund of a paid order, numbered p_refund_id or, where that is null, p_new_id. One row;
outcomes beside those of guard.claim:
  claimed                 call the provider for movement, the refund of charge, then finish or leave. recovered = true: ask the
                          provider first, and refund only when it has no such refund and quiet = true. A status other than
                          processing: it is decided already, finish it.
  order_unknown           there is no such order of this merchant.
  order_not_paid          nothing was captured yet.
  refund_exceeds_capture  the order''s refunds would be above what was captured.
  refund_mismatch         the refund number belongs to another order or amount.
  refund_exists           the refund was made under another key, see movement.
  refund_in_progress      another refund of the order has no answer yet; come back after retry_after_ms.
  charge_disputed         the buyer''s bank is taking the money back.
After one of the last seven the key is free again. A refund that was refused can be asked for again, with another key: it keeps its
number, unless the provider had made it. p_again: the answer to the same call, with the same p_new_id, was lost; it is given
again. p_quiet: how long a provider may take for a request that it has not answered.';
