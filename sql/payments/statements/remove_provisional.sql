-- Deletes a provisional movement whose line no longer shows it, together with its promise. A debt that it had paid is
-- owed again, unless other money has gone back since, which then pays that debt.
--
-- Locks: the order. The caller calls settle_payments afterwards.
CREATE OR REPLACE FUNCTION payments.remove_provisional(p_movement payments.movements)
RETURNS void
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_row      payments.movements;
    v_later    payments.movements;
    v_paid     bigint;
    v_account  payments.payment_account;
    v_before   bigint;
    v_promised bigint;
BEGIN
    PERFORM payments.lock_order(p_merchant => p_movement.merchant, p_order_id => p_movement.order_id);
    DELETE FROM payments.movements AS m
     WHERE m.merchant = p_movement.merchant AND m.order_id = p_movement.order_id
       AND m.of_id = p_movement.movement_id;
    DELETE FROM payments.provider_ids AS p
     WHERE p.merchant = p_movement.merchant AND p.provider_id = p_movement.reported_number
       AND p.charge_id = p_movement.movement_id;
    DELETE FROM payments.movements AS m
     WHERE m.merchant = p_movement.merchant AND m.movement_id = p_movement.movement_id
    RETURNING m.* INTO v_row;
    IF v_row.promised IS NULL THEN
        RETURN;
    END IF;

    PERFORM payments.retract_promise(p_refund => v_row);
    v_paid := v_row.amount - v_row.promised - coalesce(v_row.replaced, 0);
    FOR v_later IN
        SELECT * FROM payments.movements AS m
         WHERE m.merchant = v_row.merchant AND m.order_id = v_row.order_id AND m.of_id = v_row.of_id
           AND (m.origin IN ('external', 'manual') AND m.promised > 0 AND m.updated_at > v_row.updated_at) IS TRUE
         ORDER BY m.updated_at
    LOOP
        EXIT WHEN v_paid <= 0;
        UPDATE payments.movements AS m
           SET promised = greatest(m.promised - v_paid, 0)
         WHERE m.merchant = v_later.merchant AND m.movement_id = v_later.movement_id;
        UPDATE payments.returns AS r
           SET promised = r.promised - least(v_later.promised, v_paid)
         WHERE r.merchant = v_row.merchant AND r.order_id = v_row.order_id AND r.charge_id = v_row.of_id;
        v_paid := v_paid - v_later.promised;
    END LOOP;

    -- What has gone back stays promised, if a later refund may have relied on the promise that was just retracted.
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = v_row.merchant AND m.order_id = v_row.order_id AND m.of_id = v_row.of_id
        AND (m.kind IN ('refund', 'provisional_refund') AND m.updated_at > v_row.updated_at) IS TRUE;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    v_account := payments.get_account(p_merchant => v_row.merchant, p_charge_id => v_row.of_id);
    SELECT r.promised INTO v_before
      FROM payments.returns AS r
     WHERE r.merchant = v_row.merchant AND r.order_id = v_row.order_id AND r.charge_id = v_row.of_id;
    UPDATE payments.returns AS r
       SET promised = greatest(
               r.promised, least(v_account.paid, r.promised + v_row.promised, v_account.refunded + v_account.underway))
     WHERE r.merchant = v_row.merchant AND r.order_id = v_row.order_id AND r.charge_id = v_row.of_id
    RETURNING r.promised INTO v_promised;
    -- What stays promised only for another provisional refund must go when that one does.
    v_promised := v_promised - greatest(v_before, v_account.refunded - v_account.unrecorded + v_account.underway);
    SELECT * INTO v_later
      FROM payments.movements AS m
     WHERE m.merchant = v_row.merchant AND m.order_id = v_row.order_id AND m.of_id = v_row.of_id
       AND (m.kind = 'provisional_refund') IS TRUE
     ORDER BY m.updated_at
     LIMIT 1;
    UPDATE payments.movements AS m
       SET promised = coalesce(m.promised, 0) + v_promised
     WHERE m.merchant = v_row.merchant AND m.movement_id = v_later.movement_id AND v_promised > 0;
END;
$function$;

COMMENT ON FUNCTION payments.remove_provisional(payments.movements) IS
'Internal: removes a provisional movement, and for a payment also its provisional refunds and disputes.';
