-- Matches a statement line with its attempt, and sets the line's difference if the two disagree. It sets paid_twice
-- only if both payments are clearly ours and the second has no refund, because that case advises to refund it.
CREATE OR REPLACE FUNCTION payments.statement_match(p_line payments.statement_lines, p_zone text, p_now timestamptz)
RETURNS payments.statement_lines
LANGUAGE plpgsql
STABLE
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $function$
DECLARE
    c_query_time CONSTANT interval := interval '30 minutes';
    v_line    payments.statement_lines := p_line;
    v_match   payments.match := payments.statement_find_attempt(p_line => p_line);
    v_charge  payments.movements := v_match.charge;
    v_attempt payments.movements;
    v_order   payments.orders;
    v_prefix  text;
    v_owned   boolean;
    v_foreign boolean := v_match.outcome IN ('foreign', 'earlier_payment');
BEGIN
    v_line.difference := CASE WHEN p_line.kind IN ('payment', 'refund') THEN 'unknown_' || p_line.kind ELSE 'disputed' END;
    IF v_match.outcome IN ('unknown', 'foreign') THEN
        SELECT * INTO v_order
          FROM payments.orders AS o
         WHERE o.order_id = p_line.order_id AND (o.merchant = p_line.account OR p_line.account = '' AND NOT o.listed);
        v_prefix := coalesce((SELECT i.prefix FROM payments.statement_imports AS i WHERE i.import_id = p_line.import_id), '');
        IF p_line.mark <> '' THEN
            v_owned := payments.find_charge_owner(
                p_charge_id => p_line.mark, p_prefix => v_prefix, p_order_id => nullif(p_line.order_id, '')) <> '';
            -- v_owned is null if the charge ID does not show which installation created it, as in the older format.
            -- The line then counts as ours if match_attempt has not attributed it to another system, and one of these
            -- holds:
            --   - The line's reference has our prefix (p_line.ours).
            --   - No prefix is configured.
            --   - The line's reference equals the charge ID.
            v_foreign := NOT coalesce(v_owned, NOT v_foreign AND (p_line.ours OR v_prefix = '' OR p_line.number = p_line.mark));
            IF p_line.kind = 'payment' AND p_line.amount > 0 AND p_line.trade_no <> '' AND v_order.paid_charge_id IS NOT NULL
                AND coalesce(v_owned, p_line.ours)
            THEN
                v_line.difference := 'paid_twice';
            END IF;
        ELSIF NOT v_foreign THEN
            -- The line has no charge ID, so it is ours if its reference has our prefix (p_line.ours). If no prefix is
            -- configured, and the report does not carry charge IDs at all (mark is null), the line is ours if its
            -- reference is one of our order IDs.
            v_foreign := (p_line.ours OR p_line.mark IS NULL AND v_prefix = '' AND p_line.number = v_order.order_id) IS NOT TRUE;
        END IF;
    ELSIF v_match.outcome = 'other_payment' THEN
        IF p_line.mark <> '' AND p_line.amount > 0 AND payments.statement_lists(p_attempt => v_charge, p_sign => 1, p_except => p_line.line_id) THEN
            v_line.difference := 'paid_twice';
        END IF;
    ELSIF p_line.kind IN ('dispute', 'dispute_won') THEN
        SELECT * INTO v_attempt
          FROM payments.movements AS m
         WHERE m.merchant = v_charge.merchant AND m.order_id = v_charge.order_id AND (m.kind = 'dispute') IS TRUE
           AND m.of_id = v_charge.movement_id
         ORDER BY m.amount = abs(p_line.amount) DESC, m.created_at
         LIMIT 1;
        -- A dispute that the merchant won is stored with the status failed. A partly won one has "reinstated".
        v_line.difference := CASE WHEN NOT FOUND OR p_line.kind = 'dispute_won' AND v_attempt.status <> 'failed'
                                                    AND v_attempt.reinstated IS NULL THEN 'disputed' END;
        IF v_line.difference IS NOT NULL THEN -- A status query of the payment shows its dispute.
            v_line.queried_at := coalesce(p_line.queried_at, p_now);
        END IF;
    ELSIF v_match.outcome = 'unknown_refund' AND v_charge.failure_kind = 'returned' THEN
        v_line.difference := NULL; -- our cancel returned the payment
    ELSIF v_match.outcome = 'unknown_refund' AND p_line.difference IN ('unsettled', 'awaited')
        AND p_now < coalesce(p_line.queried_at, p_now) + c_query_time
    THEN
        -- payonce does not know this refund. The refunded charge may be an extra payment, on a closed order or one
        -- that another charge paid. The case for an extra payment advises a refund, which an operator may have made in
        -- the provider's portal. So for an extra payment only, wait until payonce has queried the provider. That query
        -- usually records the refund.
        PERFORM 1 FROM payments.orders AS o
          WHERE o.merchant = v_charge.merchant AND o.order_id = v_charge.order_id
            AND o.paid_charge_id IS DISTINCT FROM v_charge.movement_id;
        IF FOUND THEN
            v_line.difference := 'awaited';
            v_line.queried_at := coalesce(p_line.queried_at, p_now);
        END IF;
    ELSIF v_match.outcome IN ('matched', 'amount_mismatch') THEN
        v_attempt := CASE WHEN p_line.kind = 'refund' THEN v_match.refund ELSE v_charge END;
        v_line.difference := payments.statement_compare(p_line => p_line, p_attempt => v_attempt, p_zone => p_zone);
        IF v_match.outcome = 'amount_mismatch' THEN
            v_line.difference := coalesce(nullif(v_line.difference, 'awaited'), 'other_amount');
        ELSIF v_line.difference IS NOT NULL THEN
            -- The line differs from our record, but a status query usually brings the record up to date. So wait for
            -- c_query_time before opening a case.
            v_line.queried_at := coalesce(p_line.queried_at, p_now);
            IF p_line.difference IN ('unsettled', 'awaited') AND p_now < v_line.queried_at + c_query_time THEN
                v_line.difference := 'awaited';
            END IF;
        ELSIF p_line.overcharged THEN
            v_line.difference := 'unexpected_fee';
        END IF;
    END IF;

    IF v_line.difference = 'paid_twice' THEN
        PERFORM 1 FROM payments.statement_lines AS l
          WHERE l.provider = p_line.provider AND l.day >= p_line.day AND l.difference IS NOT NULL AND l.in_force
            AND l.account = p_line.account AND l.kind = 'refund' AND l.trade_no = p_line.trade_no;
        v_line.difference := CASE WHEN FOUND THEN 'unknown_payment' ELSE 'paid_twice' END;
    END IF;
    v_line.difference := CASE
        WHEN p_line.repeated THEN 'duplicate_line'
        WHEN NOT v_foreign THEN v_line.difference
        WHEN p_now < p_line.queried_at + c_query_time THEN 'awaited' END;
    IF v_line.difference IN ('unknown_payment', 'paid_twice', 'unknown_refund') THEN
        v_line.queried_at := coalesce(p_line.queried_at, p_now); -- Its attempt may be among lost commits, so request a look-up.
    END IF;
    v_line.movement_id := v_attempt.movement_id;
    v_line.known := CASE
        WHEN v_foreign AND NOT p_line.repeated THEN NULL
        WHEN v_line.difference IS NULL OR v_line.difference IN ('unexpected_fee', 'awaited') THEN p_line.amount
        WHEN v_line.difference = 'other_amount' AND v_attempt.currency = p_line.currency THEN sign(p_line.amount)::bigint * v_attempt.amount
        ELSE 0 END;
    IF NOT v_foreign THEN
        v_line.merchant := coalesce(v_order.merchant, v_charge.merchant);
        v_line.order_id := coalesce(v_order.order_id, v_charge.order_id, p_line.order_id);
    END IF;
    RETURN v_line;
END;
$function$;

COMMENT ON FUNCTION payments.statement_match IS
'Internal: a payment, refund or dispute line with what payonce now has of it.';
