-- Takes one due movement for the reconciler: one past its holder's lease with its
-- key, any other without. It waits for nobody, and so is in no circle of waits:
-- what another transaction has locked is left to it.
--
-- Locks: the order, the movement, the key, each only where it is free.
CREATE OR REPLACE FUNCTION payments.take(
    p_scope       text,
    p_order_id    text,
    p_movement_id text,
    p_lease       interval DEFAULT '60 seconds',
    p_ttl         interval DEFAULT '24 hours',
    p_quiet       interval DEFAULT '60 seconds',
    p_checkout    interval DEFAULT NULL
)
RETURNS payments.task
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_now   timestamptz;
    v_order payments.orders;
    v_old   payments.movements;
    v_row   payments.movements;
    v_key   guard.idempotency_keys;
    v_task  payments.task;
    v_ends  timestamptz;
    v_due   timestamptz;
BEGIN
    SELECT * INTO v_order FROM payments.orders AS o WHERE o.order_id = p_order_id FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    v_now := clock_timestamp();
    SELECT * INTO v_old
      FROM payments.movements AS m
     WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id AND m.due_at <= v_now
       FOR NO KEY UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;

    -- The key with this fence is the movement's; any other is about other work.
    SELECT * INTO v_key
      FROM guard.idempotency_keys AS k
     WHERE k.scope = p_scope AND k.key = v_old.idempotency_key AND k.fence = v_old.fence AND k.completed_at IS NULL;
    IF FOUND AND v_key.lease_until > v_now THEN
        UPDATE payments.movements AS m SET due_at = v_key.lease_until WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
        RETURN NULL;
    ELSIF FOUND THEN
        PERFORM
           FROM guard.idempotency_keys AS k
          WHERE k.scope = p_scope AND k.key = v_old.idempotency_key AND k.fence = v_old.fence AND k.lease_until = v_key.lease_until
            AND k.completed_at IS NULL
            FOR NO KEY UPDATE SKIP LOCKED;
        IF NOT FOUND THEN
            RETURN NULL;
        END IF;
        UPDATE guard.idempotency_keys AS k
           SET fence = k.fence + 1, locked_at = v_now, lease_until = v_now + p_lease, expires_at = v_now + p_ttl
         WHERE k.scope = p_scope AND k.key = v_old.idempotency_key
        RETURNING k.fence INTO v_task.fence;
    ELSIF v_old.status IN ('succeeded', 'failed') THEN
        -- A notification ended it after its key was completed.
        UPDATE payments.movements AS m SET due_at = NULL WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id;
        RETURN NULL;
    END IF;

    v_ends := coalesce(v_order.expires_at, v_old.created_at + p_checkout);
    v_task.task := CASE
        WHEN v_old.kind = 'refund' AND v_old.sent_at IS NULL THEN 'send'
        WHEN v_old.kind = 'charge' AND v_old.status = 'pending' AND v_task.fence IS NULL
            AND (v_order.open_charge_id IS DISTINCT FROM p_movement_id OR v_order.cancelled_at IS NOT NULL OR v_ends <= v_now)
            THEN 'close'
        ELSE 'ask' END;
    IF v_task.task = 'close' AND v_order.expires_at IS NULL AND v_ends <= v_now THEN
        -- A charge of schema version 3 ends its order with it.
        UPDATE payments.orders AS o SET expires_at = v_ends WHERE o.order_id = p_order_id;
    END IF;
    v_due := CASE WHEN v_task.fence IS NOT NULL OR v_old.status <> 'pending' THEN v_now + p_lease
                  WHEN v_task.task = 'close' THEN v_now + payments.inquiry_wait(p_inquiries => v_old.inquiries + 1, p_pending => false)
                  ELSE least(v_now + payments.inquiry_wait(p_inquiries => v_old.inquiries + 1, p_pending => true), v_ends) END;
    UPDATE payments.movements AS m
       SET status = CASE WHEN m.status = 'in_doubt' THEN 'processing' ELSE m.status END,
           fence = coalesce(v_task.fence, m.fence), inquiries = m.inquiries + 1,
           sent_at = CASE WHEN v_task.task = 'send' THEN v_now ELSE m.sent_at END, due_at = v_due
     WHERE m.order_id = p_order_id AND m.movement_id = p_movement_id
    RETURNING m.* INTO v_row;
    IF v_row.status = 'processing' AND v_task.task <> 'send' THEN
        INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
        VALUES ((SELECT x.merchant FROM payments.orders AS x WHERE x.order_id = p_order_id), p_order_id, coalesce(v_row.of_id, p_movement_id), v_row.kind || '_taken_over',
                payments.detail(p_movement => v_row, p_more => jsonb_build_object('by', 'reconciler')), v_now);
    END IF;
    v_task.scope := p_scope;
    v_task.quiet := coalesce(v_old.sent_at < v_now - p_quiet, true);
    v_task.movement := v_row;
    SELECT m INTO v_task.charge FROM payments.movements AS m WHERE m.order_id = p_order_id AND m.movement_id = v_row.of_id;
    RETURN v_task;
END;
$function$;

COMMENT ON FUNCTION payments.take(text, text, text, interval, interval, interval, interval) IS
'Takes a movement that list_due named, or returns null when somebody is at it, or it has ended. With a fence, end it with
finish or leave; without, with record. p_scope: that of the key that began it. p_checkout: how long a buyer may take to pay
where the order has no end.';
