-- Handles a client's retry of a refund whose row was lost. If the provider has reported the refund since the loss,
-- payonce did not recognize it and stored it as an external refund (one made outside payonce). The retry takes over
-- that row, so the buyer is not refunded again. This works for any attempt of the refund, not only the first.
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
      WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.kind = 'refund' AND m.origin = 'external' AND m.amount = p_request.amount;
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
         WHERE m.merchant = p_charge.merchant AND m.order_id = p_charge.order_id AND m.of_id = p_charge.movement_id AND m.kind = 'refund'
           AND m.origin = 'external' AND m.amount = p_request.amount AND m.status <> 'failed'
           -- If the external refund has the same ID as the client's request, take it over only if the database may
           -- have lost this payment's refunds. Without such a loss, the request is not a retry of a lost refund, and
           -- it gets refund_exists.
           AND (v_may_be_lost OR m.movement_id IS DISTINCT FROM p_request.movement_id)
           -- A row normally matches by its reference. But if the provider reported only that the payment is fully
           -- refunded, payonce made up the row's reference (rf_...). During a recovery window, such a row matches too.
           AND (m.number = ANY (v_references) OR m.trade_no = ANY (v_references)
                OR v_recovering AND m.trade_no IS NULL AND m.amount = p_charge.amount AND starts_with(m.number, 'rf_'))
         LIMIT 1;
        v_row.attempt := v_attempt;
        EXIT WHEN FOUND;
    END LOOP;
    -- Give up if no row matched, or if another payment's refund has taken the refund ID since the loss.
    IF v_row.movement_id IS NULL OR EXISTS (
        SELECT 1 FROM payments.movements AS m
         WHERE m.movement_id = v_id AND m.of_id IS DISTINCT FROM v_row.of_id AND (m.merchant = v_row.merchant OR v_row.account = '' AND m.account = ''))
    THEN
        RETURN NULL;
    END IF;

    IF v_row.trade_no IS NULL AND v_row.number <> ALL (v_references) THEN
        -- The provider reported no reference for this refund, so payonce made one up. Replace it with the reference
        -- that the lost request used, so that later reports match the row.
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
    IF v_row.retry_of IS NOT NULL THEN
        PERFORM payments.settle_refund(p_refund => v_row, p_before => v_row.status);
    END IF;
    RETURN v_row;
END;
$function$;

COMMENT ON FUNCTION payments.adopt_refund(payments.movements, payments.movements, payments.movements, text) IS
'Internal: the refund that p_request made before its row was lost; null if there is none. p_current: the attempt that represents it so far.';
