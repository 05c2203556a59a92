-- Handles a client's retry of a refund whose row the database has lost, whether that row was the first attempt or a
-- later one. If the provider reported the refund after the loss, payonce did not recognize it, and stored it as an
-- external refund (one made outside payonce). The retry takes over the external refund's row, so the buyer is not
-- refunded again.
--
-- The caller holds the key and has locked the order.
CREATE OR REPLACE FUNCTION payments.adopt_refund(
    p_charge  payments.movements,
    p_request payments.movements,
    p_current payments.movements,
    p_prefix  text
)
RETURNS payments.movements
LANGUAGE plpgsql
VOLATILE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_lost_attempts CONSTANT int := 20;
    v_id            text := coalesce(p_current.retry_of, p_current.movement_id);
    v_recovering    boolean;
    v_may_be_lost   boolean;
    v_references    text[];
    v_row           payments.movements;
BEGIN
    PERFORM 1 FROM payments.movements AS m
      WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND (m.kind = 'refund') IS TRUE
        AND m.origin = 'external' AND m.amount = p_request.amount;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    v_id := coalesce(v_id, payments.derive_refund_id(p_order_id => p_charge.order_id, p_request => p_request));
    v_recovering := EXISTS (SELECT 1 FROM payments.recoveries AS r WHERE r.ended_at IS NULL);
    v_may_be_lost := (payments.weigh_loss(p_charge => p_charge, p_refund => NULL)).ask_first;
    FOR v_attempt IN 1..coalesce(p_current.attempt, 0) + c_lost_attempts LOOP
        v_references := payments.list_refund_references(p_charge => p_charge, p_refund_id => v_id, p_attempt => v_attempt, p_prefix => p_prefix);
        SELECT * INTO v_row
          FROM payments.movements AS m
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id
           AND (m.kind = 'refund') IS TRUE
           AND m.origin = 'external' AND m.amount = p_request.amount AND m.status <> 'failed'
           -- If the request's refund ID equals this external refund's movement_id, treat the request as a retry only
           -- if the database may have lost refunds of this payment. Otherwise the request gets refund_exists.
           AND (v_may_be_lost OR m.movement_id IS DISTINCT FROM p_request.movement_id)
           -- A row normally matches by its reference. But a provider may report only that the payment is fully
           -- refunded, and payonce then stores that refund under a placeholder reference (rf_...). During a recovery
           -- window, a full refund with a placeholder matches too.
           AND (m.number = ANY (v_references) OR m.trade_no = ANY (v_references)
                OR v_recovering AND m.trade_no IS NULL AND m.amount = p_charge.amount AND starts_with(m.number, 'rf_'))
         LIMIT 1;
        v_row.attempt := v_attempt;
        EXIT WHEN FOUND;
    END LOOP;
    -- Give up if no row matched, or if the refund ID is already in use for a different payment.
    IF v_row.movement_id IS NULL OR EXISTS (
        SELECT 1 FROM payments.movements AS m
         WHERE m.movement_id = v_id AND m.of_id IS DISTINCT FROM v_row.of_id AND (m.merchant = v_row.merchant OR v_row.account = '' AND m.account = ''))
    THEN
        RETURN NULL;
    END IF;

    IF v_row.trade_no IS NULL AND v_row.number <> ALL (v_references) THEN
        -- The provider reported this refund without a reference, so the row has a placeholder. The client's retry lets
        -- us compute the reference that its lost original request used (v_references). Store that reference, so that
        -- later reports match the row. Keep the placeholder if another row already has that reference.
        PERFORM 1 FROM payments.movements AS m
          WHERE (v_row.account = '' OR m.merchant = v_row.merchant)
            AND m.number = v_references[1] AND m.provider = v_row.provider AND m.account = v_row.account AND m.kind <> 'charge';
        v_row.number := CASE WHEN FOUND THEN v_row.number ELSE v_references[1] END;
    END IF;
    UPDATE payments.movements AS m
       SET superseded = true
     WHERE m.merchant = v_row.merchant AND m.order_id = v_row.order_id AND coalesce(m.retry_of, m.movement_id) = v_id AND m.movement_id <> v_row.movement_id;
    v_row.retry_of := CASE WHEN FOUND THEN v_id END;
    UPDATE payments.movements AS m
       SET movement_id = CASE WHEN v_row.retry_of IS NULL THEN v_id ELSE m.movement_id END, retry_of = v_row.retry_of, attempt = v_row.attempt,
           idempotency_key = p_request.idempotency_key, key_hash = md5(p_request.idempotency_key), fence = p_request.fence,
           origin = 'client', direct = true, number = v_row.number, metadata = p_request.metadata
     WHERE m.merchant = v_row.merchant AND m.movement_id = v_row.movement_id
    RETURNING m.* INTO v_row;
    -- As an external refund, it paid a debt first. It now makes the promise of a client's refund, or has it.
    PERFORM payments.retract_promise(p_refund => v_row);
    PERFORM payments.promise_return(p_refund => v_row, p_adds => CASE
        WHEN v_row.retry_of IS NULL AND p_request.movement_id IS NOT NULL THEN v_row.amount::bigint ELSE 0 END);
    IF v_row.retry_of IS NULL THEN
        PERFORM payments.settle_payments(p_merchant => v_row.merchant, p_order_id => v_row.order_id);
    ELSE
        PERFORM payments.settle_refund(p_refund => v_row, p_before => v_row.status);
    END IF;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.adopt_refund(payments.movements, payments.movements, payments.movements, text) IS
'Internal: the refund that p_request made before its row was lost; null if there is none. p_current: the attempt that represents it so far.';
