-- Finds what payonce has of a statement's line, wherever it may stand, and names the
-- difference.
CREATE OR REPLACE FUNCTION payments.statement_find(p_line payments.statement_lines)
RETURNS payments.statement_lines
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off
AS $function$
DECLARE
    v_line   payments.statement_lines := p_line;
    v_order  payments.orders;
    v_charge payments.movements;
    v_found  payments.movements;
BEGIN
    SELECT m.* INTO v_charge
      FROM payments.movements AS m
     WHERE m.provider = p_line.provider AND m.number = p_line.number AND m.kind = 'charge';
    -- In schema version 3 the number was the order's, without a prefix.
    SELECT o.* INTO v_order
      FROM payments.orders AS o
     WHERE o.order_id = v_charge.order_id OR v_charge.order_id IS NULL AND o.order_id IN (p_line.order_id, p_line.number)
     ORDER BY o.order_id = p_line.order_id DESC
     LIMIT 1;
    -- Charges of schema version 3 have no number, and a page that was paid twice has two
    -- charges, of which the second one has none.
    SELECT m.* INTO v_charge
      FROM payments.movements AS m
     WHERE m.order_id = v_order.order_id AND m.provider = p_line.provider AND m.kind = 'charge'
       AND (m.trade_no = p_line.trade_no OR m.trade_no IS NULL AND coalesce(m.number, p_line.number) = p_line.number)
     ORDER BY m.trade_no NULLS LAST, m.status = 'succeeded' DESC, m.created_at DESC
     LIMIT 1;

    IF p_line.kind = 'payment' THEN
        v_found := v_charge;
        v_line.difference := CASE
            WHEN v_found.status = 'succeeded' AND (v_found.amount, v_found.currency) <> (p_line.amount, p_line.currency) THEN 'other_amount'
            WHEN v_found.status = 'succeeded' THEN CASE WHEN p_line.overcharged THEN 'unexpected_fee' END
            WHEN v_order.paid_charge_id IS NOT NULL THEN 'paid_twice'
            ELSE 'unknown_payment'
        END;
    ELSIF p_line.kind = 'refund' THEN
        SELECT m.* INTO v_found
          FROM payments.movements AS m
         WHERE m.provider = p_line.provider AND m.number = p_line.refund_no AND m.kind = 'refund';
        IF NOT FOUND THEN
            -- Of one that was made past us, a provider may have told no more than the amount.
            SELECT m.* INTO v_found
              FROM payments.movements AS m
             WHERE m.order_id = v_order.order_id AND m.kind = 'refund' AND m.of_id = v_charge.movement_id
               AND (m.trade_no = p_line.refund_no
                    OR m.idempotency_key = '' AND m.amount = -p_line.amount
                       AND NOT EXISTS (SELECT FROM payments.statement_lines AS l
                                        WHERE l.movement_id = m.movement_id AND l.line_id <> p_line.line_id AND l.amount <> 0))
             ORDER BY m.trade_no = p_line.refund_no DESC NULLS LAST, m.created_at
             LIMIT 1;
        END IF;
        v_line.difference := CASE
            WHEN v_found.status <> 'failed' AND (v_found.amount, v_found.currency) <> (-p_line.amount, p_line.currency) THEN 'other_amount'
            WHEN v_found.status <> 'failed' THEN NULL
            ELSE 'unknown_refund'
        END;
    ELSE
        SELECT m.* INTO v_found
          FROM payments.movements AS m
         WHERE m.order_id = v_order.order_id AND m.kind = 'dispute' AND m.of_id = v_charge.movement_id
         ORDER BY m.amount = abs(p_line.amount) DESC, m.created_at
         LIMIT 1;
        v_line.difference := CASE WHEN v_found.movement_id IS NULL THEN 'disputed' END;
    END IF;

    v_line.order_id := coalesce(v_order.order_id, p_line.order_id);
    v_line.movement_id := v_found.movement_id;
    v_line.known := CASE
        WHEN v_line.difference IS NULL OR v_line.difference = 'unexpected_fee' THEN p_line.amount
        WHEN v_line.difference = 'other_amount' AND v_found.currency = p_line.currency THEN sign(p_line.amount)::bigint * v_found.amount
        ELSE 0
    END;
    IF v_order.order_id IS NULL AND NOT p_line.ours THEN -- another program's
        v_line.difference := NULL;
        v_line.known := NULL;
    END IF;
    RETURN v_line;
END;
$function$;

COMMENT ON FUNCTION payments.statement_find(payments.statement_lines) IS
'Internal: a line of a statement with what payonce has of it, as it is now.';
